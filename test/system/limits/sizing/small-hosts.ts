import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { memoryLimit, takePeakMebibytes } from '../../../support/processes/memory-limit.ts';
import { diskDirectory, Program, until } from '../../../support/processes/processes.ts';
import {
  type MemberProcess,
  planMembers,
  RealCluster,
} from '../../../support/processes/real-cluster.ts';
import { type Answer, post } from './requests.ts';

const withinMs = 180_000;

/** Three members with default settings, each on a host with little memory, and one more host. */
export class SmallHosts {
  /** On a disk, because files in memory would count toward the limit. */
  readonly directory = diskDirectory();
  readonly commandHost;
  cluster: RealCluster;
  readonly #mebibytes: number;
  readonly #command: string | undefined;
  readonly #stopped = new Set<MemberProcess>();
  #peak = 0;

  /** @param command the Node program to run; by default the built `lockstep` command. */
  constructor(mebibytes: number, command?: string) {
    this.#mebibytes = mebibytes;
    this.#command = command;
    this.commandHost = memoryLimit(mebibytes);
  }

  async start(): Promise<void> {
    const plans = await planMembers(3, [], this.directory);
    const limited = (plan) => ({ ...plan, ...memoryLimit(this.#mebibytes).options });
    this.cluster = new RealCluster(
      plans.map((plan) => limited({ ...plan, command: this.#command })),
    );
    await this.cluster.start();
    await this.cluster.upgraded();
  }

  async close(): Promise<void> {
    await this.cluster?.kill();
    rmSync(this.directory, { recursive: true });
  }

  /** The member that gets the requests. */
  get first(): MemberProcess {
    return this.cluster.member(0);
  }

  get #running(): MemberProcess[] {
    return this.cluster.members.filter((member) => !this.#stopped.has(member));
  }

  assertAlive(): void {
    for (const member of this.#running) assert.ok(member.isRunning, member.describe());
  }

  /** Returns the highest resident memory of any process since the last call, in MiB. */
  takePeak(): number {
    this.assertAlive();
    const peaks = this.#running.map(({ program }) => takePeakMebibytes(program.pid));
    const peak = Math.max(this.#peak, ...peaks);
    this.#peak = 0;
    return peak;
  }

  /** Like `until`, but fails as soon as a member has crashed. */
  async until(what: string, probe: () => Promise<unknown>) {
    const hasCrashed = () => this.#running.some(({ isRunning }) => !isRunning);
    const options = { withinMs, describe: this.cluster.describe };
    const found = await until(what, () => hasCrashed() || probe(), options);
    this.assertAlive();
    return found;
  }

  /** Repeats a request while the cluster is too busy for it. */
  send = (path: string, body: object): Promise<Answer> =>
    this.until(`${path} is answered`, async () => {
      const answer = await post(this.first.address, path, body);
      const isBusy = [0, 503, 504].includes(answer.status) || /too many requests/.test(answer.text);
      return !isBusy && answer;
    });

  /** Resolves when the running members have applied everything that is committed, and agree. */
  async settled(): Promise<void> {
    await this.until('the members have the same revision', async () => {
      const statuses = await Promise.all(this.#running.map((member) => member.status()));
      const { committedIndex } = statuses.find(({ isLeader }) => isLeader);
      return statuses.every(({ appliedIndex }) => appliedIndex >= committedIndex);
    });
  }

  async stop(member: MemberProcess, how: 'stop' | 'kill'): Promise<void> {
    this.#peak = this.takePeak();
    this.#stopped.add(member);
    if (how === 'kill') await member.kill();
    else assert.equal((await member.stop()).code, 0, member.describe());
  }

  async resume(member: MemberProcess): Promise<void> {
    member.start();
    this.#stopped.delete(member);
    await this.settled();
  }

  /** Runs the CLI on a host of the same size, and returns the end of its output. */
  async lockstep(args: readonly string[], expectedCode = 0): Promise<string> {
    const program = new Program(args, { command: this.#command, ...this.commandHost.options });
    for (; program.exit === undefined; await sleep(20)) {
      try {
        this.#peak = Math.max(this.#peak, takePeakMebibytes(program.pid) || 0);
      } catch {
        // The process has just exited.
      }
    }
    assert.equal(program.exit.code, expectedCode, program.describe());
    return program.stdout;
  }
}
