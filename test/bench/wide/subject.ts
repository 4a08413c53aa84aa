/** One member of a system, with every client that can talk to it. */
import { spawn } from 'node:child_process';
import { at, post, type System, startCluster } from '../clusters.ts';
import type { Cluster, Endpoint } from '../model.ts';
import { adopt, finished } from '../processes.ts';
import type { Driver, HttpRequest } from './driver.ts';

export type Library = typeof import('../../../packaging/front-door.ts');
type Client = InstanceType<Library['Client']>;

export interface Contender {
  readonly name: 'lockstep' | 'released' | 'etcd';
  readonly system: System;
  /** The start of its CLI's command line. */
  readonly cli: readonly string[];
  /** Its package, and where that is installed. etcd has none. */
  readonly library?: Library;
  readonly checkout?: string;
}

/** A short operation is repeated for this long, and its mean time counts. */
const sampleMs = 150;

export class Subject {
  readonly contender: Contender;
  readonly #cluster: Cluster;
  readonly #driver: Driver;
  readonly #clients: Client[] = [];

  static async start(contender: Contender, driver: Driver, root: string, tls: boolean) {
    return new Subject(contender, await startCluster(contender.system, 1, root, { tls }), driver);
  }

  private constructor(contender: Contender, cluster: Cluster, driver: Driver) {
    this.contender = contender;
    this.#cluster = cluster;
    this.#driver = driver;
  }

  get endpoint(): Endpoint {
    return this.#cluster.endpoints[0];
  }

  get address(): string {
    const { host, port, ca } = this.endpoint;
    return `${ca === undefined ? '' : 'https://'}${host}:${port}`;
  }

  get pids(): readonly number[] {
    return this.#cluster.pids;
  }

  get library(): Library {
    const { library, name } = this.contender;
    if (library === undefined) throw new Error(`${name} has no library`);
    return library;
  }

  /** A client that is connected for as long as the subject runs. */
  get client(): Client {
    return this.#clients[0] ?? this.connect();
  }

  connect(options: object = {}): Client {
    const { ca } = this.endpoint;
    const common = { endpoints: this.address, callTimeoutMs: 120_000, ...(ca && { tls: { ca } }) };
    const client = new this.library.Client({ ...common, ...options });
    this.#clients.push(client);
    return client;
  }

  /** Runs a command of the driver once. */
  go(command: object): Promise<number> {
    return this.#driver.run(this.endpoint, command);
  }

  goRepeatedly(command: object): Promise<number> {
    return this.go({ minMs: sampleMs, ...command });
  }

  /** @param bytesMin fails the sample if the response is shorter. */
  http(request: HttpRequest, bytesMin = 0, more: object = {}): Promise<number> {
    return this.goRepeatedly({ op: 'http', requests: [request], want: bytesMin, ...more });
  }

  /** Writes numbered keys. A batch is one revision. */
  async load(prefix: string, count: number, { batch = 128, size = 256 } = {}): Promise<void> {
    await this.go({ op: 'load', key: prefix, n: count, size, batch, conc: batch > 1 ? 8 : 256 });
  }

  async revision(): Promise<number> {
    const reply = await post(this.endpoint, '/v3/kv/range', { key: btoa('none') });
    return Number(at(reply, 'header', 'revision'));
  }

  cli(words: readonly string[], input?: string): Promise<number> {
    return timeProgram([...this.contender.cli, '--endpoints', this.address, ...words], { input });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.go({ op: 'forget' });
    await this.#cluster.stop();
  }
}

export async function timed(task: () => unknown): Promise<number> {
  const startedAt = performance.now();
  await task();
  return performance.now() - startedAt;
}

/** Resolves with the mean time of a short task. */
export async function repeatedly(task: () => unknown): Promise<number> {
  const startedAt = performance.now();
  let count = 0;
  for (; count === 0 || performance.now() - startedAt < sampleMs; count++) await task();
  return (performance.now() - startedAt) / count;
}

/** @throws Error if the program fails. */
export function timeProgram(
  [program = '', ...args]: readonly string[],
  { input, cwd }: { readonly input?: string | undefined; readonly cwd?: string | undefined } = {},
): Promise<number> {
  return timed(async () => {
    const child = spawn(program, args, { cwd, stdio: ['pipe', 'ignore', 'pipe'] });
    adopt(child);
    child.stdin?.end(input);
    const { output, exitCode } = await finished(child);
    if (exitCode !== 0) throw new Error(`${args.join(' ')} exited with ${exitCode}: ${output}`);
  });
}
