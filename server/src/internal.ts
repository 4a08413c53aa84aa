/** Internal exports for the CLI and worker threads. They may change in any version. */
export { checkJob, type SchemaJob } from './service/schemas/schema-job.ts';
export { answerSchemaJobs, SchemaThread } from './service/schemas/schema-thread.ts';

/** Loads the core only when it is needed. */
export function loadLineage(): Promise<typeof import('./backup/lineage.ts')> {
  return import('./backup/lineage.ts');
}
