import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { constants, type Stats } from 'node:fs';
import { type FileHandle, open, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '@lockstep/client/internal/node';
import { reservedStart } from '@lockstep/config/internal';

const temporaryPrefix = `${reservedStart}tmp-`;

export interface FileAttributes {
  /** The file to replace, whose owner, mode and access control list are kept. */
  readonly before: Stats | undefined;
  /** Default: the mode of the replaced file. A new file is private, because it may hold secrets. */
  readonly mode?: number | undefined;
}

/** Replaces a file atomically, even if other processes write to its directory. */
export async function replaceSharedFile(
  path: string,
  content: Uint8Array,
  { before, mode }: FileAttributes,
): Promise<void> {
  // Add a UUID, because processes in containers that share a directory can have the same PID.
  const temporary = join(dirname(path), `${temporaryPrefix}${process.pid}-${randomUUID()}`);
  try {
    await replaceFile(path, content, {
      temporary,
      prepare: (file) => setAttributes(file, path, { before, mode }),
    });
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' || syscall !== 'rename') throw error;
    // Retry: a process starting in another container deleted the temporary file as a leftover.
    await replaceSharedFile(path, content, { before, mode });
  }
}

/** Sets the owner, mode and access control list of the file that is about to be moved to `path`. */
export async function setAttributes(
  file: FileHandle,
  path: string,
  { before, mode = before?.mode ?? 0o600 }: FileAttributes,
): Promise<void> {
  if (before !== undefined) {
    await keepOwner(file, before);
    // Copying the ACL also copies the old mode, so skip it if that would grant more access than the
    // new mode, even briefly.
    if ((before.mode & 0o777 & ~mode) === 0) await copyAcl(file, path, before);
  }
  await file.chmod(mode & 0o7777);
}

/**
 * Copies a POSIX ACL with GNU `cp`, if available, because Node has no API for it. The files are
 * passed as descriptors so that nobody can swap in a link.
 */
async function copyAcl(file: FileHandle, path: string, { mode }: Stats): Promise<void> {
  // Without group bits there is nothing to copy: they are the ACL's mask, and no entry grants more
  // than the mask.
  if (process.platform !== 'linux' || (mode & 0o070) === 0) return;
  const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = constants;
  const old = await open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK).catch(() => undefined);
  if (old === undefined) return;
  const options = ['--attributes-only', '--preserve=mode', '/proc/self/fd/3', '/proc/self/fd/4'];
  const copy = spawn('/bin/cp', options, {
    stdio: ['ignore', 'ignore', 'ignore', old.fd, file.fd],
  });
  await once(copy, 'exit').catch(() => {});
  await old.close();
}

async function keepOwner(file: FileHandle, { uid, gid }: Stats): Promise<void> {
  const now = await file.stat();
  if (now.uid !== uid || now.gid !== gid) await file.chown(uid, gid);
}

/** Deletes temporary files of processes that were killed. */
export async function removeLeftovers(directory: string): Promise<void> {
  for (const name of await readdir(directory).catch(() => [])) {
    if (!name.startsWith(temporaryPrefix)) continue;
    const pid = Number.parseInt(name.slice(temporaryPrefix.length), 10);
    if (!isRunning(pid)) await rm(join(directory, name), { force: true });
  }
}

function isRunning(pid: number): boolean {
  if (pid === process.pid) return false; // In a container, an earlier process had the same id.
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
