/** Reads and replaces a server list that an operator may also edit. */
import { readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { replaceFile } from '@lockstep/client/internal/node';
import { formatServerList, parseServerList, type ServerList } from './server-list.ts';

export interface ServerFile {
  /** With symbolic links resolved. */
  readonly path: string;
  readonly list: ServerList;
  /** The contents when the file was read. */
  readonly text: string;
}

const bytesMax = 1024 * 1024;
/** Preserves every byte, whatever the encoding of the comments. */
const encoding = 'latin1';

export async function readServerFile(given: string): Promise<ServerFile> {
  const path = await realpath(given).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new Error(`${given} does not exist; move the upstream's server lines into that file`);
  });
  const stats = await stat(path);
  if (!stats.isFile() || stats.size > bytesMax)
    throw new Error(`${given} must be a regular file of at most 1 MiB`);
  const text = await readFile(path, encoding);
  return { path, text, list: parseServerList(text, given) };
}

export function isModified({ list, text }: ServerFile): boolean {
  return formatServerList(list) !== text;
}

/** @throws Error if someone else has changed the file since it was read. */
export async function writeServerFile({ path, list, text }: ServerFile): Promise<void> {
  const { mode, uid, gid } = await stat(path);
  await replaceFile(path, Buffer.from(formatServerList(list), encoding), {
    // A wildcard include skips hidden files.
    temporary: join(dirname(path), `.${basename(path)}.lockstep`),
    async prepare(file) {
      await file.chown(uid, gid);
      await file.chmod(mode);
      // Sync first, so that little time passes between the comparison and the rename.
      await file.sync();
      if ((await readFile(path, encoding)) !== text)
        throw new Error(`${path} was edited during the update`);
    },
  });
}
