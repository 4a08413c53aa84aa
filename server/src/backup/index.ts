export { BackupError } from '../storage/errors.ts';

/**
 * Verifies backups and creates new clusters from them. These functions operate on files, not on a
 * running member.
 */
export { type BackupStatus, backupStatus } from './backup-file.ts';
export type { RevisionBump } from './new-cluster.ts';
export { type RecoverOptions, type Recovery, recoverMember } from './recover.ts';
export { type Restored, type RestoreOptions, restoreBackup } from './restore.ts';
