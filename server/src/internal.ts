/** Internal exports for the CLI and worker threads. They may change in any version. */

export { isOpenToAnyone } from './config/exposure.ts';
export { answerSchemaJobs, SchemaThread } from './service/schemas/schema-thread.ts';
export { checkJob, type SchemaJob } from './service/schemas/validate-folder.ts';

/** Loads `backup/compare-backups.ts` on demand, since it pulls in the server core. */
export function loadLineage(): Promise<typeof import('./backup/compare-backups.ts')> {
  return import('./backup/compare-backups.ts');
}
