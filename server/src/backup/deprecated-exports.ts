/**
 * Internal names that version 1.2 exported from `lockstep/server/backup`. They are marked
 * deprecated so that editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ BackupDecoder,
} from '../storage/snapshots/backup-decoder.ts';
export {
  /** @deprecated Not meant for applications. */ type BackupRead,
  /** @deprecated Not meant for applications. */ readBackup,
} from './backup-file.ts';
export {
  /** @deprecated Not meant for applications. */ type LogWrites,
  /** @deprecated Not meant for applications. */ readLogWrites,
  /** @deprecated Not meant for applications. */ type WritesInLog,
} from './read-log-writes.ts';
export {
  /** @deprecated Not meant for applications. */ revisionBumpDefault,
} from './restore.ts';
