/** Internal exports for the CLI and worker threads. They may change in any version. */
export { checkJob, type SchemaJob } from './service/schemas/schema-job.ts';
export { answerSchemaJobs, SchemaThread } from './service/schemas/schema-thread.ts';

/** Loads `backup/lineage.ts` on demand, since it pulls in the server core. */
export function loadLineage(): Promise<typeof import('./backup/lineage.ts')> {
  return import('./backup/lineage.ts');
}
