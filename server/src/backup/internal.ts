/** Inner names of backups, for the command. They may change with any version. */

// Chooses the fast decoder for Latin-1.
import './index.ts';

export { BackupDecoder } from '../storage/snapshots/backup-decoder.ts';
export { readLogWrites } from './log-writes.ts';
