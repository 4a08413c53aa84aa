import { createHash, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { writeSmallFile } from '../../system/small-file.ts';

const secretFile = 'secret';
const pidFile = 'agent.pid';

/**
 * The state directory of an agent. Contains the secret that distinguishes this machine from a
 * clone, and ensures that only one agent runs. Does not detect agents in other network namespaces,
 * such as containers.
 */
export class StateDirectory {
  readonly path: string;
  /** SHA-256 of the secret, in hexadecimal. */
  readonly credential: string;
  readonly #lock: Server | undefined;

  private constructor(path: string, credential: string, lock: Server | undefined) {
    this.path = path;
    this.credential = credential;
    this.#lock = lock;
  }

  /**
   * Creates the directory and its secret if needed, and locks it.
   * @throws Error when another agent uses the directory, or the directory cannot be written.
   */
  static async open(directory: string): Promise<StateDirectory> {
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
    } catch (error) {
      throw new Error(
        `cannot use state directory ${directory} (${(error as Error).message}); run as root, or choose another directory with --state-dir`,
      );
    }
    const lock = await lockDirectory(directory);
    try {
      await writeFile(join(directory, pidFile), `${process.pid}\n`, { mode: 0o600 });
      return new StateDirectory(directory, credentialOf(await readOrCreateSecret(directory)), lock);
    } catch (error) {
      lock?.close();
      throw error;
    }
  }

  /** Returns whether the directory contains a secret; false if this user can't access it. */
  static hasSecret(directory: string): boolean {
    return existsSync(join(directory, secretFile));
  }

  /** Returns the credential, if any, and the process ID of a running agent. Read-only. */
  static async inspect(directory: string): Promise<{
    readonly credential: string | undefined;
    readonly runningPid: string | undefined;
  }> {
    const secret = await readSecret(directory);
    const credential = secret === undefined ? undefined : credentialOf(secret);
    try {
      const lock = await lockDirectory(directory);
      lock?.close();
      return { credential, runningPid: undefined };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') {
        return { credential, runningPid: undefined };
      }
      return { credential, runningPid: await readPid(directory) };
    }
  }

  async close(): Promise<void> {
    await rm(join(this.path, pidFile), { force: true });
    const lock = this.#lock;
    if (lock !== undefined) await new Promise<void>((done) => lock.close(() => done()));
  }
}

/**
 * Locks the directory by binding an abstract Unix socket, which the kernel releases when the
 * process exits, even after SIGKILL. Returns undefined on systems other than Linux.
 * @throws Error when another agent has bound the socket.
 */
async function lockDirectory(directory: string): Promise<Server | undefined> {
  if (process.platform !== 'linux') return undefined;
  const { dev, ino } = await stat(directory, { bigint: true });
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ path: `\0lockstep-reboot-agent-${dev}-${ino}` }, resolve);
  }).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EADDRINUSE') throw error;
    throw new Error(
      `another agent is already running on this host with state directory ${directory} (PID ${await readPid(directory)}); stop it first`,
    );
  });
  server.unref();
  return server;
}

async function readPid(directory: string): Promise<string> {
  const text = await readFile(join(directory, pidFile), 'utf8').catch(() => '');
  return text.trim() || 'unknown';
}

function credentialOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

async function readOrCreateSecret(directory: string): Promise<string> {
  const existing = await readSecret(directory);
  if (existing !== undefined) return existing;
  const secret = randomBytes(32).toString('hex');
  // Write the secret durably. If it were lost, this host would be rejected as a different machine.
  await writeSmallFile(join(directory, secretFile), `${secret}\n`);
  return secret;
}

async function readSecret(directory: string): Promise<string | undefined> {
  const path = join(directory, secretFile);
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new Error(`cannot read this host's secret: ${(error as Error).message}`);
  }
  const secret = text.trim();
  if (!/^[0-9a-f]{64}$/.test(secret)) {
    throw new Error(
      `${path} is corrupt: expected 64 hexadecimal digits. Restore the file, or delete it and run "lockstep reboot decommission HOST" so that this host registers as a new machine`,
    );
  }
  const { mode } = await stat(path);
  if ((mode & 0o077) !== 0) await chmod(path, 0o600);
  return secret;
}
