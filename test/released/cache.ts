/** Keeps folders that take long to make. All checkouts of a user share them. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { lstat, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { isAbsolute, join } from 'node:path';

/** An older draft was left by a process that was killed. */
const draftMsMax = 24 * 3_600_000;
const draftPrefix = 'draft-';

export interface CacheEntry {
  readonly name: string;
  /** Everything that the content depends on. */
  readonly inputs: readonly string[];
  /** Fills an empty folder, which is renamed afterwards. */
  readonly make: (folder: string) => Promise<void>;
}

export function cacheFolder(): string {
  const { XDG_CACHE_HOME: base = '' } = process.env;
  return join(isAbsolute(base) ? base : join(homedir(), '.cache'), 'lockstep');
}

/**
 * Returns the folder of an entry, and makes the folder if it is missing. A folder gets its name when it is complete. The
 * lock only saves work: if two processes make the same folder, the first result stays.
 */
export async function cached(
  { name, inputs, make }: CacheEntry,
  cache: string = cacheFolder(),
): Promise<string> {
  const folder = join(cache, `${name}-${hashOf(inputs)}`);
  // The path of the cache may be too long for a socket.
  const lock = join(tmpdir(), `lockstep-${hashOf([folder])}.sock`);
  await mkdir(cache, { recursive: true });
  while (!existsSync(folder)) {
    const unlock = await tryLock(lock);
    if (unlock === undefined) continue;
    try {
      if (!existsSync(folder)) await makeInDraft(cache, folder, make);
    } finally {
      unlock();
    }
  }
  return folder;
}

async function makeInDraft(cache: string, folder: string, make: CacheEntry['make']): Promise<void> {
  await removeOldDrafts(cache);
  const draft = await mkdtemp(join(cache, draftPrefix));
  try {
    await make(draft);
    await rename(draft, folder).catch((error: unknown) => {
      if (!existsSync(folder)) throw error;
    });
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

async function removeOldDrafts(cache: string): Promise<void> {
  const drafts = (await readdir(cache)).filter((name) => name.startsWith(draftPrefix));
  for (const draft of drafts.map((name) => join(cache, name))) {
    if ((await ageOf(draft)) > draftMsMax) await rm(draft, { recursive: true, force: true });
  }
}

/**
 * Listens on a socket, and returns the function that closes it. If another caller listens there, returns undefined when
 * that caller has closed the socket or was killed.
 */
async function tryLock(path: string): Promise<(() => void) | undefined> {
  const waiting = new Set<Socket>();
  const server = createServer((socket) => waiting.add(socket.on('error', () => {})));
  try {
    await once(server.listen(path), 'listening');
    return () => {
      server.close();
      for (const socket of waiting) socket.destroy();
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
  }
  try {
    await once(connect(path).resume(), 'close');
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    // A process that was killed leaves the file of its socket.
    if (code === 'ECONNREFUSED') await rm(path, { force: true });
    else if (!['ENOENT', 'ECONNRESET', 'EAGAIN'].includes(code)) throw error;
  }
  return undefined;
}

function hashOf(texts: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(texts)).digest('hex').slice(0, 16);
}

/** Returns 0 for a file that another process has just removed. */
async function ageOf(path: string): Promise<number> {
  const stats = await lstat(path).catch(() => undefined);
  return stats === undefined ? 0 : Date.now() - stats.mtimeMs;
}
