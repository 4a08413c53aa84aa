/** Inner names that version 1.2 exported from `lockstep/server/backup`. The mark keeps editors from suggesting them. */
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
} from './log-writes.ts';
export {
  /** @deprecated Not meant for applications. */ revisionBumpDefault,
} from './restore.ts';
