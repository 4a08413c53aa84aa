import { createReadStream } from 'node:fs';
import { access, constants, readdir, rm, stat, statfs } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pRetry from 'p-retry';
import { answerAlive } from '../shell/alive.ts';
import { type Context, exitCodes, show, warn, withPassword } from '../shell/index.ts';
import { byteCount, hexHash } from './byte-count.ts';
import { type SavedSnapshot, savedLine, saveSnapshot } from './save.ts';

interface BackupSchedule {
  readonly directory: string;
  readonly everyMs: number;
  readonly keep: number;
  readonly once: boolean;
  readonly serializable: boolean;
}

/** The size of a whole backup is a multiple of this. */
const blockBytes = 512;

const ownName = /^lockstep-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\dZ)\.snap$/;

/** The wait after a failed backup, which doubles up to an hour. */
const retryWaits = { retries: Infinity, minTimeout: 60_000, maxTimeout: 3_600_000 };

export async function saveOnSchedule(
  context: Context,
  { directory, everyMs, keep, once, serializable }: BackupSchedule,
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
      await checkRoom(directory);
      const saved = await saveVerified(loggedIn, directory, { serializable, signal });
      const deleted = await deleteOld(directory, keep, saved.file, (sentence) =>
        warn(io, sentence),
      );
      const text = [savedLine(saved), ...deleted.map((file) => `Deleted ${file}`)];
      await show(context, { json: { ...saved, deleted }, text });
    };
    if (once) {
      await backup();
      return exitCodes.ok;
    }
    answerAlive();
    for (;;) {
      const newest = (await ownFiles(directory)).at(-1);
      const waitMs = newest === undefined ? 0 : timeOf(newest) + everyMs - Date.now();
      await longSleep(Math.min(waitMs, everyMs), signal);
      await pRetry(backup, {
        ...retryWaits,
        signal,
        onFailedAttempt: ({ error }) => {
          if (!signal.aborted) warn(io, `backup failed, and will be repeated: ${error.message}`);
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

/** A member counts a backup when it has sent it, so one that cannot fit must not be requested: the alert would stay silent. */
async function checkRoom(directory: string): Promise<void> {
  const newest = (await ownFiles(directory)).at(-1);
  const needed = newest === undefined ? 1 : (await stat(join(directory, newest))).size;
  const { bavail, bsize, blocks } = await statfs(directory);
  // Some network file systems report no size.
  if (blocks === 0 || bavail * bsize >= needed) return;
  throw new Error(
    `${directory} has room for ${byteCount(bavail * bsize)}, which is not enough for a backup`,
  );
}

async function saveVerified(
  context: Context,
  directory: string,
  options: { readonly serializable?: boolean; readonly signal: AbortSignal },
): Promise<SavedSnapshot> {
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

/** Reads the file again. @throws Error if it differs from what the member sent. */
async function verify({ file, hash }: SavedSnapshot): Promise<void> {
  const { BackupDecoder } = await import('@lockstep/server/backup');
  const decoder = new BackupDecoder(file);
  for await (const piece of createReadStream(file)) decoder.push(piece);
  decoder.finish();
  if (decoder.hash === hash) return;
  const hashes = `${hexHash(decoder.hash)} instead of ${hexHash(hash)}`;
  throw new Error(`${file} has the hash ${hashes}; check the disk`);
}

/** Keeps the new backup, whatever the clock says, and the newest whole ones of the others. Returns the deleted files. */
async function deleteOld(
  directory: string,
  keep: number,
  saved: string,
  note: (sentence: string) => void,
): Promise<string[]> {
  const others = (await ownFiles(directory))
    .filter((name) => name !== basename(saved))
    .map((name) => join(directory, name));
  const sizes = await Promise.all(others.map(async (file) => (await stat(file)).size));
  const cutOff = others.filter((_, at) => (sizes[at] || 1) % blockBytes !== 0);
  // A name from the future says nothing about the age of its file.
  const goesFirst = (file: string): number =>
    Number(file > saved) + 2 * Number(cutOff.includes(file));
  const old = others
    .toSorted((one, other) => goesFirst(other) - goesFirst(one))
    .slice(0, Math.max(0, others.length - keep + 1));
  const { continues, lineageOf } = await (await import('@lockstep/server/internal')).loadLineage();
  const own = await lineageOf(saved);
  const deleted: string[] = [];
  for (const file of old) {
    const theirs = await lineageOf(file);
    if (theirs === undefined || (own !== undefined && continues(own, theirs))) {
      await rm(file, { force: true });
      deleted.push(file);
      if (cutOff.includes(file)) note(`${file} was cut off`);
    } else
      note(
        `kept ${file}: it is of another cluster, or has writes that the store has lost; delete it by hand`,
      );
  }
  return deleted;
}

/** Returns the names of the backups of this command, the oldest first. */
async function ownFiles(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => ownName.test(name)).sort();
}

function timeOf(name: string): number {
  return Date.parse(name.replace(ownName, '$1:$2:$3'));
}

/** Node's timers fire at once for a delay of more than 24 days. */
async function longSleep(ms: number, signal: AbortSignal): Promise<void> {
  const hourMs = 3_600_000;
  for (let left = ms; left > 0; left -= hourMs) {
    await sleep(Math.min(left, hourMs), undefined, { signal });
  }
}
