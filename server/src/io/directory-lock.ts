import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';

/**
 * Prevents two processes from using the same data directory. Node has no file locks. A file with
 * the owner's process id becomes stale after kill -9 and is wrong across containers. A listening
 * socket has neither problem: the kernel closes the socket when the process exits. Two sockets are
 * used, because neither covers all cases:
 *
 * - Linux: an abstract socket, named by the directory's device and inode. Binding it is atomic
 *   and leaves no file
 * behind, but it is invisible in other network namespaces.
 * - All systems: a socket file in the directory (Windows: a named pipe, also atomic). Containers
 *   that share the
 * directory see this file. The file of a process that was killed refuses connections, and is
 * replaced.
 *
 * Not covered: a directory shared between machines.
 */
export interface DirectoryLock {
  /** Passes on the connections to the socket file, which only its owner and root can open. */
  accept(listener: (socket: net.Socket) => void): void;
  release(): Promise<void>;
}

const lockFile = 'lock.sock';
const lockInfoFile = 'lock.info';
/** The longest socket path that all systems allow (sun_path has 104 to 108 bytes). */
const socketPathBytesMax = 100;

/**
 * @param warn called if the lock cannot exclude processes in other containers.
 * @throws Error that names the owner if another process uses the directory.
 */
export async function lockDirectory(
  directory: string,
  warn: (message: string) => void = (message) =>
    process.emitWarning(message, { code: 'LOCKSTEP_WEAK_DIRECTORY_LOCK' }),
): Promise<DirectoryLock> {
  const root = fs.realpathSync(directory);
  const servers: net.Server[] = [];
  const sockets = new Set<net.Socket>();
  let inDirectory: net.Server | undefined;
  const accept = (listener: (socket: net.Socket) => void): void => {
    if (inDirectory === undefined) return;
    try {
      fs.chmodSync(path.join(root, lockFile), 0o600);
    } catch {
      // Some shared file systems reject this for sockets. Others might then connect, so accept nobody.
      return;
    }
    inDirectory.removeAllListeners('connection').on('connection', (socket) => {
      sockets.add(socket.once('close', () => sockets.delete(socket)));
      listener(socket);
    });
  };
  const release = async () => {
    for (const socket of sockets) socket.destroy();
    for (const server of servers.splice(0)) await close(server);
  };
  try {
    for (const name of abstractSocketNames(root)) servers.push(await listen(name));
    inDirectory = await listenInDirectory(root, warn);
    if (inDirectory !== undefined) servers.push(inDirectory);
  } catch (error) {
    await release();
    if (codeOf(error) !== 'EADDRINUSE') throw error;
    throw new Error(
      `${root} is in use by another member${ownerOf(root)}. Stop that member, or start ` +
        'this one with a different --data-dir.',
    );
  }
  try {
    fs.writeFileSync(path.join(root, lockInfoFile), `${process.pid}\n`, { mode: 0o600 });
  } catch {
    // Ignore the failure: the PID file only improves the error message above, and other writes
    // report a full disk.
  }
  return { accept, release };
}

/** Connects to the process that has locked a directory. */
export async function connectToOwner(directory: string): Promise<net.Socket> {
  const { address, done } = shortAddress(fs.realpathSync(directory));
  const socket = net.connect({ path: address });
  await once(socket, 'connect').finally(done);
  return socket;
}

function abstractSocketNames(root: string): string[] {
  if (process.platform !== 'linux' && process.platform !== 'win32') return [];
  const { dev, ino } = fs.statSync(root, { bigint: true });
  const name = `lockstep-data-${dev}-${ino}`;
  return [process.platform === 'linux' ? `\0${name}` : `\\\\.\\pipe\\${name}`];
}

async function listenInDirectory(
  root: string,
  warn: (message: string) => void,
): Promise<net.Server | undefined> {
  if (process.platform === 'win32') return undefined;
  const file = path.join(root, lockFile);
  const { address, done } = shortAddress(root);
  try {
    return await listen(address);
  } catch (error) {
    if (codeOf(error) === 'EADDRINUSE') {
      if (await isListening(address)) throw error;
      fs.rmSync(file, { force: true });
      return await listen(address);
    }
    // Some file systems do not support sockets. On Linux, the abstract socket still applies.
    if (process.platform !== 'linux') throw error;
    warn(
      `cannot create ${file} (${codeOf(error)}), so the data directory is not locked against other ` +
        'containers; make sure that no other container uses it',
    );
    return undefined;
  } finally {
    done();
  }
}

/** If the path is too long, returns a shorter one through a link to the directory. */
function shortAddress(root: string): { address: string; done: () => void } {
  const file = path.join(root, lockFile);
  if (Buffer.byteLength(file) <= socketPathBytesMax) return { address: file, done: () => {} };
  if (process.platform !== 'linux') {
    // Not os.tmpdir(), which may itself be too long.
    const link = `/tmp/lockstep-${crypto.randomUUID()}`;
    fs.symlinkSync(root, link);
    return { address: path.join(link, lockFile), done: () => fs.unlinkSync(link) };
  }
  // A container may have no writable /tmp.
  const descriptor = fs.openSync(root, 'r');
  return {
    address: `/proc/self/fd/${descriptor}/${lockFile}`,
    done: () => fs.closeSync(descriptor),
  };
}

function listen(address: string): Promise<net.Server> {
  return new Promise((resolve, reject) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', reject);
    server.listen({ path: address }, () => {
      server.removeListener('error', reject);
      server.on('error', () => {}); // A failed accept does not release the name.
      server.unref();
      resolve(server);
    });
  });
}

function isListening(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ path: address });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', (error) => {
      // Only these errors prove that no process listens.
      resolve(codeOf(error) !== 'ECONNREFUSED' && codeOf(error) !== 'ENOENT');
    });
  });
}

function close(server: net.Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}

function ownerOf(root: string): string {
  try {
    return ` (process ${fs.readFileSync(path.join(root, lockInfoFile), 'utf8').trim()})`;
  } catch {
    return '';
  }
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
