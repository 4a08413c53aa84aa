/** Internal backup exports for the CLI. They may change in any release. */

// Imported for its side effect: it selects Node's fast Latin-1 decoder.
import './index.ts';

export { BackupDecoder } from '../storage/snapshots/backup-decoder.ts';
export { requestLocalBackup } from './local-backup.ts';
export { ClockBehindError, revisionBumpDefault } from './new-cluster.ts';
export { readLogWrites } from './read-log-writes.ts';
export type { Login } from './reset-passwords.ts';
export { restoreWithLogins } from './restore.ts';
export { isServingAt, type SourceCluster, sourceClusterOf } from './source-cluster.ts';
