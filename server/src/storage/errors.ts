/** The data directory cannot be used. The message contains the reason and what to do. */
export class DataDirectoryError extends Error {
  override readonly name = 'DataDirectoryError';
}

/** Files of the member are missing or damaged. {@link withAdvice} adds what to do. */
export class IncompleteDataError extends DataDirectoryError {}

/** Durable data has changed on disk. The member must stop. */
export class CorruptionError extends Error {
  override readonly name = 'CorruptionError';
  /** Relative to the data directory. */
  readonly file: string;
  readonly offset: number;

  constructor(damage: { location: string; file: string; offset: number; what: string }) {
    super(
      `${damage.location}/${damage.file} is corrupt at offset ` +
        `${damage.offset}: ${damage.what}. Nothing was changed.`,
    );
    this.file = damage.file;
    this.offset = damage.offset;
  }
}

export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly file: string;
  readonly offset: number;

  constructor(file: string, offset: number, what: string) {
    super(
      `${file} is not a valid snapshot: at offset ${offset}, ${what}. Nothing ` +
        'was changed. Save or copy the snapshot again, or use a different file',
    );
    this.file = file;
    this.offset = offset;
  }
}

/**
 * The data of a running member can no longer be used. The message contains the reason and what to
 * do.
 */
export class ReplaceMemberError extends Error {
  override readonly name = 'ReplaceMemberError';
}

/** The member was removed from its cluster. */
export class RemovedMemberError extends ReplaceMemberError {}

/** Returns true if the only way to recover from this error is to replace the member. */
export function mustBeReplaced(error: Error): boolean {
  return (
    error instanceof CorruptionError ||
    error instanceof IncompleteDataError ||
    error instanceof ReplaceMemberError
  );
}

/** Tells how to replace a member whose data can no longer be used. */
export function replaceAdvice(name: string, location: string): string {
  return (
    `run "lockstep member replace ${name}" against the other members and restart ` +
    `this one, which moves its files to ${location}/old and resyncs from the cluster`
  );
}

/** Adds recovery advice to a {@link CorruptionError} or {@link IncompleteDataError}. */
export function withAdvice(error: Error, name: string, location: string): Error {
  if (error instanceof CorruptionError || error instanceof IncompleteDataError) {
    const advice = replaceAdvice(name, location);
    error.message += ` If the other members have a quorum, ${advice}. Otherwise keep a copy of the directory, and recover an intact member (see "lockstep member recover --help") or, if there is none, restore a backup.`;
  }
  return error;
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

export function snapshotWriteError(cause: Error): Error {
  const sentence =
    `failed to write a snapshot to the data directory (${cause.message}). No acknowledged ` +
    'writes were lost. Free up disk space or check the disk, then restart the member';
  return new Error(sentence, { cause });
}
