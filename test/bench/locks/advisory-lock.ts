/** A PostgreSQL of its own, and just enough of its protocol to take an advisory lock. */
import { execFileSync } from 'node:child_process';
import { chownSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../support/network/ports.ts';
import { binDirectory, owner } from '../../support/processes/postgres.ts';
import { Program, temporaryDirectory } from '../../support/processes/processes.ts';

export interface AdvisoryLock {
  /** A Node program that holds the lock, and then prints a line. */
  readonly holder: string;
  /** Waits for the lock, and releases it. */
  pass(): Promise<void>;
  stop(): Promise<void>;
}

/** A StartupMessage of protocol 3.0, and a Query whose result contains `held`. */
const request = Buffer.concat([
  withLength('\0\x03\0\0user\0postgres\0\0'),
  Buffer.from('Q'),
  withLength("select pg_advisory_lock(1), 'held'\0"),
]);

function withLength(body: string): Buffer {
  const bytes = Buffer.from(`\0\0\0\0${body}`);
  bytes.writeInt32BE(bytes.length);
  return bytes;
}

/** Returns undefined if PostgreSQL is not installed. */
export async function startAdvisoryLock(): Promise<AdvisoryLock | undefined> {
  const bin = binDirectory();
  if (bin === undefined) return undefined;
  const [directory, user, [port = 0]] = [temporaryDirectory(), owner(), await freePorts(1)];
  chownSync(directory, user.uid ?? -1, user.gid ?? -1);
  const flags = ['--no-sync', '--no-locale', '--auth=trust', '--username=postgres', directory];
  execFileSync(join(bin, 'initdb'), flags, { ...user, cwd: directory });
  const args = ['-D', directory, '-k', directory, '-h', '127.0.0.1', '-p', String(port)];
  const server = new Program(args, { executable: join(bin, 'postgres'), owner: user, directory });
  await server.said(/ready to accept connections/);
  return {
    holder: `import { connect } from 'node:net';
      connect(${port}, '127.0.0.1')
        .on('data', (bytes) => bytes.includes('held') && console.log('held'))
        .write(Buffer.from('${request.toString('hex')}', 'hex'));`,
    pass: () =>
      new Promise((resolve, reject) => {
        const socket = connect(port, '127.0.0.1').on('error', reject);
        socket.on('data', (bytes) => {
          if (!bytes.includes('held')) return;
          socket.destroy();
          resolve();
        });
        socket.write(request);
      }),
    async stop() {
      server.kill('SIGINT');
      await server.ended();
    },
  };
}
