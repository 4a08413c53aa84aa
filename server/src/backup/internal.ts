/** Internal backup exports for the CLI. They may change in any release. */

// Chooses the fast decoder for Latin-1.
import './index.ts';

export { BackupDecoder } from '../storage/snapshots/backup-decoder.ts';
export { readLogWrites } from './log-writes.ts';
