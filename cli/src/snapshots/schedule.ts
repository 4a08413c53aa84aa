import { createReadStream } from 'node:fs';
import { access, constants, rm, stat, statfs } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Maintenance } from '@lockstep/client';
import pRetry from 'p-retry';
import {
  type Context,
  exitCodes,
  pluralize,
  show,
  warn,
  withClient,
  withPassword,
} from '../framework/index.ts';
import { serveLiveness } from '../framework/liveness.ts';
import { backupNamePattern, scheduledBackups } from '../host-files/scheduled-backups.ts';
import { formatBytes, hexHash } from './format-bytes.ts';
import { NoRoomError } from './no-room-error.ts';
import { backupsWithLostWrites, deleteOld } from './retention.ts';
import {
  confirmSaved,
  removeStaleFiles,
  type SavedSnapshot,
  type SaveOptions,
  savedLine,
  saveSnapshot,
} from './save.ts';

interface BackupSchedule {
  readonly directory: string;
  readonly everyMs: number;
  readonly keep: number;
  readonly once: boolean;
  readonly serializable: boolean;
  readonly dataDir: string | undefined;
}

/** The wait after a failed backup, which doubles up to an hour. */
const retryOptions = { retries: Infinity, minTimeout: 60_000, maxTimeout: 3_600_000 };

export async function saveOnSchedule(
  context: Context,
  { directory, everyMs, keep, once, serializable, dataDir }: BackupSchedule,
): Promise<number> {
  await access(directory, constants.W_OK).catch((error: Error) => {
    throw new Error(`cannot write to the directory ${directory}: ${error.message}`);
  });
  const { io } = context;
  const stop = new AbortController();
  const { signal } = stop;
  const release = io.onStop(() => stop.abort(new Error('interrupted; no file was written')));
  try {
    const loggedIn = { ...context, auth: await withPassword(io, context.auth) };
    const backup = async (): Promise<void> => {
      const { saved, deleted } = await saveAndPrune(loggedIn, directory, keep, {
        serializable,
        dataDir,
        signal,
      });
      const text = [savedLine(saved), ...deleted.map((file) => `Deleted ${file}`)];
      await show(context, { json: { ...saved, deleted }, text });
    };
    if (once) {
      await backup();
      return exitCodes.ok;
    }
    serveLiveness();
    for (;;) {
      const newest = (await scheduledBackups(directory)).at(-1);
      const waitMs = newest === undefined ? 0 : timeOf(newest) + everyMs - Date.now();
      await longSleep(Math.min(waitMs, everyMs), signal);
      await pRetry(backup, {
        ...retryOptions,
        signal,
        onFailedAttempt: ({ error }) => {
          if (!signal.aborted) warn(io, `backup failed and will be retried: ${error.message}`);
        },
      });
    }
  } catch (error) {
    if (signal.aborted && !once) return exitCodes.ok;
    throw error;
  } finally {
    release();
  }
}

/** Saves a backup and then deletes old ones. If disk space is short, deletes them first. */
async function saveAndPrune(
  context: Context,
  directory: string,
  keep: number,
  options: SaveOptions,
): Promise<{ readonly saved: SavedSnapshot; readonly deleted: readonly string[] }> {
  const note = (sentence: string): void => warn(context.io, sentence);
  const deleted: string[] = [];
  await removeStaleFiles(directory, (name) => backupNamePattern.test(name), Date.now());
  const saved = await saveVerified(context, directory, options).catch(async (error: unknown) => {
    if (!(error instanceof NoRoomError)) throw error;
    const files = await scheduledBackups(directory);
    if (files.length < Math.max(keep, 2)) throw error;
    const unique = await backupsAheadOfStore(context, directory, options);
    const whole = await newestComplete([...unique, ...files.filter((file) => !unique.has(file))]);
    if (whole !== undefined)
      deleted.push(...(await deleteOld(directory, keep - 1, whole, unique, note)));
    if (deleted.length === 0) throw error;
    note(
      `deleted ${pluralize(deleted.length, 'old backup')} to make space, because the disk is full`,
    );
    return saveVerified(context, directory, options);
  });
  const isLocal = options.dataDir !== undefined;
  // A backup on a member's own host is lost with it, so it must not silence the alert.
  if (!isLocal) await confirmSaved(context, saved);
  const unique = await backupsWithLostWrites(directory, { file: saved.file, isLocal });
  deleted.push(...(await deleteOld(directory, keep, saved.file, unique, note)));
  return { saved, deleted };
}

/** Returns the files with writes that the store lacks. Reads only the start of a new backup. */
async function backupsAheadOfStore(
  context: Context,
  directory: string,
  options: SaveOptions,
): Promise<Set<string>> {
  if (options.dataDir !== undefined) {
    const { requestLocalBackup } = await import('@lockstep/server/internal/backup');
    const { pieces } = await requestLocalBackup(options.dataDir, options.signal);
    return backupsWithLostWrites(directory, { pieces, isLocal: true });
  }
  return withClient(context, async (client) => {
    const pieces = await new Maintenance(client).snapshot(undefined, {
      ...options,
      confirms: true,
    });
    return backupsWithLostWrites(directory, { pieces, isLocal: false });
  });
}

async function newestComplete(files: readonly string[]): Promise<string | undefined> {
  for (const file of files.toReversed()) {
    if ((await hashOf(file).catch(() => undefined)) !== undefined) return file;
  }
  return undefined;
}

/** Throws if there is no space for a backup as large as the last one, to avoid a doomed transfer. */
async function checkDiskSpace(directory: string): Promise<void> {
  const newest = (await scheduledBackups(directory)).at(-1);
  const needed = newest === undefined ? 1 : (await stat(newest)).size;
  const { bavail, bsize, blocks } = await statfs(directory);
  // Some network file systems report no size.
  if (blocks === 0 || bavail * bsize >= needed) return;
  throw new NoRoomError(
    `${directory} has only ${formatBytes(bavail * bsize)} free, which is not enough for a backup`,
  );
}

async function saveVerified(
  context: Context,
  directory: string,
  options: SaveOptions,
): Promise<SavedSnapshot> {
  await checkDiskSpace(directory);
  const time = new Date()
    .toISOString()
    .replace(/\.\d+Z$/, 'Z')
    .replaceAll(':', '-');
  const saved = await saveSnapshot(context, join(directory, `lockstep-${time}.snap`), options);
  try {
    await verify(saved);
    return saved;
  } catch (error) {
    await rm(saved.file);
    throw error;
  }
}

/** @throws BackupError if the file is damaged. */
async function hashOf(file: string): Promise<number> {
  const { BackupDecoder } = await import('@lockstep/server/internal/backup');
  const decoder = new BackupDecoder(file);
  for await (const piece of createReadStream(file)) decoder.push(piece);
  decoder.finish();
  return decoder.hash;
}

/** Reads the file again. @throws Error if it differs from what the member sent. */
async function verify({ file, hash }: SavedSnapshot): Promise<void> {
  const found = await hashOf(file);
  if (found === hash) return;
  const hashes = `${hexHash(found)} instead of ${hexHash(hash)}`;
  throw new Error(`${file} has hash ${hashes}; check the disk`);
}

function timeOf(file: string): number {
  return Date.parse(basename(file).replace(backupNamePattern, '$1:$2:$3'));
}

/**
 * Sleeps an hour at a time, because Node's timers fire immediately if the delay exceeds 24 days.
 */
async function longSleep(ms: number, signal: AbortSignal): Promise<void> {
  const hourMs = 3_600_000;
  for (let left = ms; left > 0; left -= hourMs) {
    await sleep(Math.min(left, hourMs), undefined, { signal });
  }
}
