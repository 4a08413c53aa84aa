import { execFile } from 'node:child_process';
import { chownSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../support/network/ports.ts';
import { binDirectory, owner } from '../../support/processes/postgres.ts';
import {
  atExit,
  type Exit,
  http,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';

const run = promisify(execFile);

/**
 * The reason why Patroni tests cannot run, or false. CI installs the packages and fails if a test
 * is skipped.
 */
export const noPatroni = findMissing();

function findMissing(): string | false {
  if (!existsSync('/usr/bin/patroni'))
    return "patroni is missing; install Debian's package patroni";
  if (binDirectory() === undefined)
    return "PostgreSQL is missing; install Debian's package postgresql";
  return false;
}

export interface PatroniMember {
  readonly name: string;
  readonly role: string;
  readonly state: string;
  readonly timeline?: number;
}

export class PatroniNode extends Server {
  readonly #directory: string;
  readonly #port: number;

  private constructor(name: string, endpoints: readonly string[], rest: number, port: number) {
    const directory = temporaryDirectory();
    const file = join(directory, 'patroni.json');
    const own = owner();
    super({
      name,
      address: `127.0.0.1:${rest}`,
      executable: '/usr/bin/patroni',
      args: [file],
      owner: own,
      directory,
      variables: { HOME: directory, LC_ALL: 'C.UTF-8' },
    });
    this.#port = port;
    this.#directory = directory;
    // JSON is valid YAML.
    writeFileSync(file, JSON.stringify(this.#settings(endpoints)));
    const { uid, gid } = own;
    if (uid !== undefined && gid !== undefined) {
      for (const path of [this.#directory, file]) chownSync(path, uid, gid);
    }
    atExit(() => this.#signal('SIGKILL'));
  }

  static async plan(count: number, endpoints: readonly string[]): Promise<PatroniNode[]> {
    const ports = await freePorts(2 * count);
    return Array.from(
      { length: count },
      (_, at) =>
        new PatroniNode(`p${at + 1}`, endpoints, ports[2 * at] ?? 0, ports[2 * at + 1] ?? 0),
    );
  }

  async members(): Promise<readonly PatroniMember[]> {
    const { status, body } = await http(this.address, '/cluster', { timeoutMs: 3_000 });
    if (status !== 200) throw new Error(`${this.name} answers ${status}: ${body}`);
    return JSON.parse(body).members;
  }

  async sql(text: string): Promise<string> {
    const address = ['-h', '127.0.0.1', '-p', `${this.#port}`, '-U', 'postgres', '-d', 'postgres'];
    const options = { timeout: 10_000, env: { PATH: process.env.PATH, PGCONNECT_TIMEOUT: '3' } };
    const psql = join(binDirectory() ?? '', 'psql');
    const { stdout } = await run(psql, [...address, '-XqAtc', text], options);
    return stdout.trim();
  }

  /** Kills Patroni and PostgreSQL with kill -9, as if the machine had failed. */
  override async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /**
   * Stops Patroni and PostgreSQL without waiting for connections to close. PostgreSQL frees its
   * shared memory.
   */
  override stop(): Promise<Exit> {
    return this.#end('SIGQUIT');
  }

  async #end(ofPostgres: NodeJS.Signals): Promise<Exit> {
    const postmaster = this.#postmaster();
    this.#signal(ofPostgres);
    await until(`PostgreSQL of ${this.name} has exited`, () => !isAlive(postmaster), this);
    return this.program.ended();
  }

  /** Kills Patroni first, because it would restart PostgreSQL. */
  #signal(ofPostgres: NodeJS.Signals): void {
    const postmaster = this.#postmaster();
    if (this.isRunning) this.program.kill('SIGKILL');
    if (postmaster !== undefined && isAlive(postmaster)) process.kill(postmaster, ofPostgres);
  }

  /** PostgreSQL is not a child of this process, so its process id is read from its file. */
  #postmaster(): number | undefined {
    try {
      return Number.parseInt(readFileSync(join(this.#data, 'postmaster.pid'), 'utf8'), 10);
    } catch {
      return undefined;
    }
  }

  get #data(): string {
    return join(this.#directory, 'data');
  }

  #settings(endpoints: readonly string[]): object {
    const address = `127.0.0.1:${this.#port}`;
    return {
      scope: 'shop',
      name: this.name,
      restapi: { listen: this.address, connect_address: this.address },
      etcd3: { hosts: endpoints },
      bootstrap: {
        // Patroni requires a ttl of at least loop_wait + 2 * retry_timeout.
        dcs: {
          ttl: 10,
          loop_wait: 1,
          retry_timeout: 4,
          postgresql: { use_pg_rewind: true, parameters: { wal_log_hints: 'on' } },
        },
        initdb: [{ encoding: 'UTF8' }, 'no-sync'],
      },
      postgresql: {
        listen: address,
        connect_address: address,
        data_dir: this.#data,
        bin_dir: binDirectory(),
        pgpass: join(this.#directory, 'pgpass'),
        authentication: {
          superuser: { username: 'postgres' },
          replication: { username: 'replicator' },
          rewind: { username: 'rewinder' },
        },
        pg_hba: [
          'host all all 127.0.0.1/32 trust',
          'host replication replicator 127.0.0.1/32 trust',
        ],
        parameters: {
          unix_socket_directories: this.#directory,
          dynamic_shared_memory_type: 'mmap',
          shared_buffers: '16MB',
          fsync: 'off',
        },
      },
    };
  }
}

function isAlive(pid: number | undefined): boolean {
  if (pid === undefined) return false;
  try {
    // process.kill(pid, 0) would also succeed for a zombie.
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}
