import { randomBytes } from 'node:crypto';
import { constants, statSync } from 'node:fs';
import { type FileHandle, link, lstat, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import {
  type Client,
  Maintenance,
  type Snapshot,
  type SnapshotOptions,
  UnavailableError,
} from '@lockstep/client';
import { memberProblemOf } from '@lockstep/client/internal';
import { messageOf } from '@lockstep/client/internal/base';
import { syncDirectory } from '@lockstep/client/internal/node';
import { setAttributes } from '../framework/atomic-file.ts';
import { type Context, warn, withClient } from '../framework/index.ts';
import { BackgroundWriter } from './background-writer.ts';
import { formatBytes, hexHash } from './format-bytes.ts';
import { NoRoomError } from './no-room-error.ts';

const noQuorumCodes: ReadonlySet<unknown> = new Set(['no_leader', 'deadline_exceeded']);

export interface SavedSnapshot {
  readonly file: string;
  readonly revision: number;
  readonly bytes: number;
  readonly endpoint: string;
  readonly hash: number;
}

export function savedLine({ file, revision, bytes, endpoint, hash }: SavedSnapshot): string {
  return `Saved revision ${revision} from the member at ${endpoint} to ${file}: ${formatBytes(bytes)}, hash ${hexHash(hash)}`;
}

export interface SaveOptions {
  readonly force?: boolean;
  readonly serializable?: boolean;
  /** The data directory of a member on this host, to ask instead of the endpoints. */
  readonly dataDir?: string | undefined;
  readonly signal: AbortSignal;
}

/** The member has begun to send a snapshot, but not finished. */
class BrokenTransfer extends Error {}

const attemptsMax = 3;

/**
 * Saves a snapshot to a file. If the member stops during the transfer, starts over with another
 * one.
 */
export async function saveSnapshot(
  context: Context,
  file: string,
  options: SaveOptions,
): Promise<SavedSnapshot> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await saveOnce(context, file, options);
    } catch (error) {
      if (!(error instanceof BrokenTransfer)) throw error;
      warn(context.io, `${error.message}${attempt < attemptsMax ? '; retrying' : ''}`);
      if (attempt === attemptsMax) throw error.cause;
    }
  }
}

/**
 * Tells the member that the file is safe. A failure is only a warning, because the backup exists.
 */
export async function confirmSaved(context: Context, { endpoint }: SavedSnapshot): Promise<void> {
  try {
    await withClient(context, (client) => new Maintenance(client).confirmSnapshot(), {
      endpoints: [endpoint],
    });
  } catch (error) {
    warn(
      context.io,
      `the backup was saved, but could not be recorded in the metrics on ${endpoint}: ${messageOf(error)}`,
    );
  }
}

/** Verifies the data while writing a temporary file, which it syncs and renames. */
async function saveOnce(
  context: Context,
  file: string,
  options: SaveOptions,
): Promise<SavedSnapshot> {
  const { force = false, serializable = false, dataDir, signal } = options;
  const present = statSync(file, { throwIfNoEntry: false });
  // Reject special files, which the rename would replace rather than write to. /dev is checked too,
  // as /dev/stdout may point to a regular file.
  if (file === '-' || present?.isFile() === false || dirname(resolve(file)) === '/dev')
    throw new Error(`${file} is not a regular file: save to a regular file, then copy it`);
  if (!force && present !== undefined) throw alreadyExists(file);
  const { BackupDecoder } = await import('@lockstep/server/internal/backup');
  const temporary = `${file}.${randomBytes(8).toString('hex')}.part`;
  const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL;
  const handle = await open(temporary, flags, 0o600).catch((error: unknown) => {
    throw writeFailure(file, error);
  });
  try {
    await removeStaleFiles(
      dirname(file),
      (name) => name === basename(file),
      (await handle.stat()).mtimeMs,
    );
    const decoder = new BackupDecoder(file);
    const output = new BackgroundWriter(handle);
    const write = async (piece: Uint8Array): Promise<void> => {
      decoder.push(piece);
      await output.write(piece);
    };
    const { revision, endpoint } =
      dataDir === undefined
        ? await download(context, write, { serializable, signal })
        : await (await import('./local-source.ts')).downloadLocal(
            { dataDir, directory: dirname(file) },
            write,
            signal,
          );
    decoder.finish();
    const bytes = await output.finish();
    if (force) await keepAttributes(handle, file);
    await handle.sync();
    await handle.close();
    await moveInto(temporary, file, force);
    return { file, revision, bytes, endpoint, hash: decoder.hash };
  } catch (error) {
    // A lost quorum shows up as either error code, depending on whether the member or this client
    // times out first.
    if (!serializable && noQuorumCodes.has(codeOf(error))) {
      warn(context.io, "use --serializable to save the member's local data without a quorum");
    }
    throw writeFailure(file, error);
  } finally {
    await handle.close().catch(() => {});
    await rm(temporary, { force: true });
  }
}

/** Passes a backup from one of the endpoints to `write`. */
function download(
  context: Context,
  write: (piece: Uint8Array) => Promise<void>,
  { serializable, signal }: { readonly serializable: boolean; readonly signal: AbortSignal },
): Promise<Pick<SavedSnapshot, 'revision' | 'endpoint'>> {
  return withClient(context, async (client) => {
    const snapshot = await startDownload(client, { serializable, signal, confirms: true });
    const endpoint = client.endpoint ?? '';
    try {
      for await (const piece of snapshot) await write(piece);
    } catch (cause) {
      if (!(cause instanceof UnavailableError)) throw cause;
      await warnOfMemberProblems(context, client, signal);
      throw new BrokenTransfer(`${endpoint}: ${cause.message}`, { cause });
    }
    return { revision: snapshot.revision, endpoint };
  });
}

/**
 * Gives a backup the owner and mode of the file that it replaces. If this user may not set the
 * owner, the backup stays private, because the same mode would open it to different users.
 */
async function keepAttributes(handle: FileHandle, file: string): Promise<void> {
  const before = await lstat(file).catch(() => undefined);
  if (before?.isFile()) await setAttributes(handle, file, { before }).catch(() => {});
}

/** An aborted download carries no reason, but the member's status does if it is still running. */
async function warnOfMemberProblems(
  { io }: Context,
  client: Client,
  signal: AbortSignal,
): Promise<void> {
  if (!client.isConnected) return;
  const status = await new Maintenance(client)
    .status(undefined, { signal, timeoutMs: 1_000 })
    .catch(() => undefined);
  for (const problem of status?.errors ?? []) warn(io, `member ${status?.name}: ${problem}`);
}

/**
 * Retries while the client's own member is healthy, because a proxy may have routed only the
 * download to a partitioned member.
 */
async function startDownload(client: Client, options: SnapshotOptions): Promise<Snapshot> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await new Maintenance(client).snapshot(undefined, options);
    } catch (error) {
      const isHealthy = client.isConnected && memberProblemOf(client) === undefined;
      if (!isHealthy || !noQuorumCodes.has(codeOf(error)) || attempt === attemptsMax) throw error;
    }
  }
}

/**
 * The age at which a temporary file counts as abandoned. A running save fails after 30 s without
 * data.
 */
const staleMs = 10 * 60_000;

/**
 * Removes temporary files left by killed saves.
 * @param isOwn tests the file's intended final name.
 */
export async function removeStaleFiles(
  directory: string,
  isOwn: (name: string) => boolean,
  now: number,
): Promise<void> {
  // The cleanup must not make the save fail.
  const names = await readdir(directory).catch(() => []);
  for (const name of names) {
    const [, finalName] = /^(.*)\.[0-9a-f]{16}\.part$/.exec(name) ?? [];
    if (finalName === undefined || !isOwn(finalName)) continue;
    const path = join(directory, name);
    const age = now - (await stat(path).catch(() => ({ mtimeMs: now }))).mtimeMs;
    if (age > staleMs) await rm(path, { force: true }).catch(() => {});
  }
}

/**
 * Gives the temporary file its final name. Without `force`, uses link(2), which fails if the file
 * was created meanwhile.
 */
async function moveInto(temporary: string, file: string, force: boolean): Promise<void> {
  if (force) await rename(temporary, file);
  else {
    await link(temporary, file).catch(async (error: unknown) => {
      if (codeOf(error) === 'EEXIST') throw alreadyExists(file);
      // Some file systems do not support links.
      await rename(temporary, file);
    });
  }
  await syncDirectory(dirname(resolve(file)));
}

/** Adds the file name to system errors. */
function writeFailure(file: string, error: unknown): unknown {
  if (!(error instanceof Error) || !('syscall' in error)) return error;
  const ErrorClass = ['ENOSPC', 'EDQUOT'].includes(String(codeOf(error))) ? NoRoomError : Error;
  return new ErrorClass(`cannot write the snapshot ${file}: ${error.message}`, { cause: error });
}

function alreadyExists(file: string): Error {
  return new Error(`${file} already exists: choose another name, or use --force to overwrite it`);
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
