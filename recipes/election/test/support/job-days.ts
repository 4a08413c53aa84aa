import assert from 'node:assert/strict';
import { type Client, pause } from '@lockstep/client';
import {
  inspectJob,
  type JobContext,
  type JobStatus,
  pauseJob,
  resumeJob,
} from '@lockstep/election';
import { jobProblems } from '@lockstep/election/internal';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { NodeProcess } from '../../../../test/support/contests/node-process.ts';
import { Random } from '../../../../test/support/random.ts';
import { present, type Version } from '../../../../test/support/versions.ts';
import { type Host, intervalMs, JobLedger, type TaskCall } from './job-ledger.ts';

const name = 'report';
const ttl = 5;
/** The largest error of a wrong clock. */
const wrongMs = 40_000;
const events = [
  'deploy',
  'rolling deploy',
  'impatient deploy',
  'crash',
  'outage',
  'restart of the store',
  'suspension',
  'pause',
  'restore',
] as const;
type Event = (typeof events)[number];
type Mood = 'mixed' | 'takes long' | 'outlasts deploys' | 'succeeds' | 'fails slowly' | 'hangs';

/**
 * Runs a job on two replicas through deploys, crashes, outages, pauses, restores and wrong clocks.
 * Some tasks block the event loop. Compares its history and its problems with what the tasks have
 * done, see {@link JobLedger}.
 * @param second the version of the second replica.
 */
export async function jobDays(
  seed: number,
  second: Version = present,
): Promise<Readonly<Record<string, number>>> {
  await using cluster = await createTestCluster({ members: 1, seed, networkDelayMs: 2 });
  return await new Service(cluster, new Random(seed), second).run();
}

class Service {
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #second: Version;
  readonly #ledger: JobLedger;
  readonly #missed: 'latest' | 'each' | 'skip';
  readonly #replicas: NodeProcess[] = [];
  readonly #counts: Record<string, number> = {};
  #mood: Mood = 'mixed';
  #started = 0;
  /** The replica that has called the task last. */
  #worker = 0;
  readonly #hosts: Host[] = [];
  /** The number of tasks that block an event loop. */
  #blocked = 0;

  constructor(cluster: TestCluster, random: Random, second: Version) {
    this.#cluster = cluster;
    this.#random = random;
    this.#second = second;
    const wallAtStart = cluster.clock.wall() - cluster.now;
    this.#ledger = new JobLedger(random.pick([0, 1, 3]), wallAtStart);
    this.#missed = random.pick(['latest', 'each', 'skip']);
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const [cluster, random, ledger] = [this.#cluster, this.#random, this.#ledger];
    for (const at of [0, 1]) this.#start(at);
    await this.#untilCall();
    for (let step = 0; step < 6; step++) {
      if (random.oneIn(2)) await this.#untilCall();
      await cluster.advance(random.below(8_000));
      await this.#happen(random.pick(events));
      ledger.read(await this.#status());
    }
    this.#mood = 'succeeds';
    for (const at of [0, 1]) await this.#deploy(at);
    await cluster.advance(wrongMs + 2 * intervalMs);
    const healthy = await this.#status();
    ledger.read(healthy);
    assert.deepEqual(jobProblems(healthy, cluster.clock.wall()), []);
    const results = ledger.verify(cluster.clock.wall() - intervalMs);
    await this.#checkAttention(random.pick(['fails slowly', 'hangs']));
    return { ...this.#counts, ...results };
  }

  async #checkAttention(mood: Mood): Promise<void> {
    this.#mood = mood;
    await this.#untilCall();
    await this.#cluster.advance(mood === 'hangs' ? 3 * intervalMs : intervalMs + 1_000);
    for (let look = 0; look < 4; look++) {
      await this.#cluster.advance(1_000 + this.#random.below(15_000));
      const [problem] = jobProblems(await this.#status(), this.#cluster.clock.wall());
      assert.equal(problem?.kind, mood === 'hangs' ? 'overdue' : 'failed', `the task ${mood}`);
    }
    for (const replica of this.#replicas) replica.kill();
  }

  async #happen(event: Event): Promise<void> {
    const [cluster, random, at] = [this.#cluster, this.#random, this.#worker];
    this.#count(event);
    if (event === 'deploy') return this.#deploy(at);
    if (event === 'rolling deploy') return this.#deployInTurn('takes long');
    if (event === 'impatient deploy') return this.#deployInTurn('outlasts deploys');
    if (event === 'pause') {
      await this.#asOperator((client) => pauseJob(client, name));
      if (random.oneIn(2)) await this.#deploy(at);
      await cluster.advance(random.below(2 * intervalMs));
      await this.#asOperator((client) => resumeJob(client, name));
      return;
    }
    if (event === 'suspension' || event === 'restore') await this.#untilUnblocked();
    const fault = { from: cluster.now, to: Infinity };
    this.#ledger.faults.push(fault);
    if (event !== 'crash' && event !== 'restart of the store') this.#ledger.separations.push(fault);
    if (event === 'restore') await this.#restore();
    else if (event === 'crash') this.#start(at);
    else if (event === 'restart of the store') {
      cluster.kill('a');
      await cluster.advance(random.below(20_000));
      cluster.restart('a');
      await cluster.advance(3_000);
    } else {
      if (event === 'outage') cluster.cutClients('all', random.pick(['silent', 'refused']));
      else this.#replicas[at]?.suspend('process');
      await cluster.advance(random.below(2 * intervalMs));
      cluster.restoreClients('all');
      if (event === 'suspension') this.#replicas[at]?.resume();
    }
    fault.to = cluster.now + 3 * ttl * 1_000;
  }

  /** Stops a replica as `closeOnSignals` does, and starts its successor. */
  async #deploy(
    at: number,
    beforeMs = this.#random.pick([0, 8_000]),
    drainMs = 25_000,
  ): Promise<void> {
    const [cluster, client, host] = [this.#cluster, this.#replicas[at]?.client, this.#hosts[at]];
    assert.ok(client !== undefined && host !== undefined);
    await this.#untilUnblocked();
    host.stoppedAt = cluster.now;
    this.#replicas[at]?.version.announceStop(client, drainMs);
    await cluster.advance(beforeMs);
    await this.#untilUnblocked();
    await cluster.advanceUntil(client.close({ drainMs }), 2 * intervalMs);
    this.#start(at);
  }

  /** Replaces three replicas in a row, each while it works. */
  async #deployInTurn(mood: 'takes long' | 'outlasts deploys'): Promise<void> {
    this.#mood = mood;
    for (let turn = 0; turn < 3; turn++) {
      await this.#untilCall();
      await this.#deploy(this.#worker, 500, mood === 'takes long' ? 25_000 : 2_000);
    }
    this.#mood = 'mixed';
  }

  /** A blocked process handles no signal. */
  async #untilUnblocked(): Promise<void> {
    await this.#cluster.advanceUntil(() => this.#blocked === 0, 4 * intervalMs);
  }

  /** Sets the disk back. A restore takes longer than two clocks differ. */
  async #restore(): Promise<void> {
    const cluster = this.#cluster;
    const { disk } = cluster.member('a');
    const backup = disk.copy();
    await cluster.advance(this.#random.below(2 * intervalMs));
    for (const replica of this.#replicas) replica.suspend('process');
    cluster.kill('a');
    disk.setBack(backup);
    await cluster.advance(2 * wrongMs);
    cluster.restart('a');
    await cluster.advance(3_000);
    // A real restore changes the id of the cluster, which a test cluster keeps.
    await this.#asOperator(async (client) => {
      const record = JSON.parse((await client.get(`${name}.last-run`))?.value ?? '');
      await client.put(`${name}.last-run`, JSON.stringify({ ...record, clusterId: '1' }));
    });
    this.#ledger.restored(cluster.clock.wall() + wrongMs);
    for (const [at, replica] of this.#replicas.entries()) {
      if (this.#random.oneIn(2)) this.#start(at);
      else replica.resume();
    }
  }

  /** Kills a replica, and starts its successor. */
  #start(at: number): void {
    const [random, ledger] = [this.#random, this.#ledger];
    const isRough = this.#mood !== 'succeeds';
    const isWrong = isRough && random.oneIn(4);
    if (isWrong) this.#count('wrong clock');
    const aheadMs = isWrong ? random.below(2 * wrongMs) - wrongMs : 0;
    const version = at === 1 && isRough ? this.#second : present;
    this.#replicas[at]?.kill();
    const last = this.#hosts[at];
    if (last !== undefined) last.killedAt = this.#cluster.now;
    const process = new NodeProcess(this.#cluster, { version, aheadMs });
    this.#replicas[at] = process;
    const identity = `host-${++this.#started}`;
    const host: Host = { identity, aheadMs };
    this.#hosts[at] = host;
    const job = new version.election.PeriodicJob(process.client, name, {
      cron: `*/${intervalMs / 1_000} * * * * *`,
      missed: this.#missed,
      retries: ledger.retries,
      ttl,
      identity,
      task: (run) => {
        this.#worker = at;
        return this.#work(process, run, ledger.called(host, run, this.#cluster.now));
      },
    });
    job.run({ onError: (error) => ledger.errors.push(error) }).catch(() => {});
  }

  async #work(process: NodeProcess, { signal: stop }: JobContext, call: TaskCall): Promise<void> {
    const [random, mood] = [this.#random, this.#mood];
    if (mood === 'hangs') return new Promise(() => {});
    const ms = {
      mixed: random.below(random.oneIn(4) ? 24_000 : 12_000),
      'takes long': 12_000,
      'outlasts deploys': 12_000,
      succeeds: 100,
      'fails slowly': intervalMs + 1_000,
    }[mood];
    const isObedient = mood === 'takes long' || (mood !== 'outlasts deploys' && !random.oneIn(3));
    const blocks = mood === 'mixed' && random.oneIn(5);
    if (blocks) await this.#block(process, ms);
    else await pause(process, ms, isObedient ? stop : undefined);
    call.overAt = this.#cluster.now;
    if (isObedient && !blocks) stop.throwIfAborted();
    const fails = mood === 'fails slowly' || (mood === 'mixed' && random.oneIn(6));
    const error = fails ? new Error(`attempt ${call.attempt} has failed`) : undefined;
    // Reading `aborted` would make the run count as interrupted.
    const wasStopped = stop.reason !== undefined;
    const isInterrupted = wasStopped && this.#ledger.retries > 0;
    if (isInterrupted && error === undefined) return;
    call.end = { at: this.#cluster.now, wasStopped, error };
    if (error !== undefined) throw error;
  }

  async #block(process: NodeProcess, ms: number): Promise<void> {
    this.#count('blocked loop');
    this.#blocked++;
    process.suspend('loop');
    await pause(this.#cluster.clock, ms);
    this.#blocked--;
    if (process.isKilled) return new Promise(() => {});
    process.resume();
  }

  #untilCall(): Promise<void> {
    const { calls } = this.#ledger;
    const { length } = calls;
    return this.#cluster.advanceUntil(() => calls.length > length, 2 * wrongMs + 4 * intervalMs);
  }

  #status(): Promise<JobStatus> {
    return this.#asOperator((client) => inspectJob(client, name));
  }

  #asOperator<Result>(act: (client: Client) => Promise<Result>): Promise<Result> {
    const client = this.#cluster.client();
    return this.#cluster.advanceUntil(act(client).finally(() => client.close()));
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }
}
