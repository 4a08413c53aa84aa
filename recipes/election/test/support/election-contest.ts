import assert from 'node:assert/strict';
import type { Term } from '@lockstep/election';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { cuttableClient } from '../../../../test/support/contests/contenders.ts';
import type { Ends } from '../../../../test/support/contests/contest.ts';
import { ExclusionMonitor } from '../../../../test/support/contests/exclusion-monitor.ts';
import { Random } from '../../../../test/support/random.ts';
import { clientOf, present, type Version, versionAt } from '../../../../test/support/versions.ts';
import { Observer } from './elections.ts';

const names = ['a', 'b', 'c', 'd', 'e'];
const databaseDown = new Error('the database is down');

interface Member extends ReturnType<typeof cuttableClient> {
  readonly identity: string;
  readonly end: AbortController;
}

class ElectionLog {
  readonly terms: Term[] = [];
  readonly log: number[] = [];
  readonly failures: unknown[] = [];
  /** Until then, every leader's task throws. */
  databaseDownUntil = 0;
  restarts = 0;
  /**
   * Checks that there is one leader at a time. Does not apply if leaders are also removed by an
   * operator: such a leader learns of its removal after the successor is elected, and then only the
   * guarded writes are exclusive.
   */
  readonly exclusion: ExclusionMonitor;

  constructor(exclusion: ExclusionMonitor) {
    this.exclusion = exclusion;
  }

  assertClean(): void {
    const [failure] = this.failures;
    if (failure !== undefined) throw failure;
  }

  get current(): Term | undefined {
    return this.terms.findLast(({ lost }) => !lost.aborted);
  }
}

async function within(cluster: TestCluster, ms: number, stop: AbortSignal): Promise<void> {
  if (stop.aborted) return;
  await new Promise<void>((resolve) => {
    const end = (): void => {
      cancel();
      stop.removeEventListener('abort', end);
      resolve();
    };
    const cancel = cluster.clock.after(ms, end);
    stop.addEventListener('abort', end);
  });
}

interface Candidacy {
  readonly identity: string;
  readonly priority: number;
  readonly version: Version;
}

/** Campaigns until `end`, and writes its fencing token while it leads. */
function start(
  cluster: TestCluster,
  { identity, priority, version }: Candidacy,
  elections: ElectionLog,
): Member {
  const lone = cuttableClient(cluster, undefined, version);
  const end = new AbortController();
  const { op } = version.client;
  const election = new version.election.Election(lone.client, 'boss', {
    identity,
    priority,
    ttl: 5,
  });
  const lead = async (term: Term): Promise<void> => {
    const { signal: stop } = term;
    elections.exclusion.enter({
      who: `${version.name} ${identity}`,
      lock: term,
      weight: 1,
      since: cluster.now,
    });
    elections.terms.push(term);
    while (!stop.aborted) {
      if (cluster.now < elections.databaseDownUntil) throw databaseDown;
      await term
        .txn()
        .do(op.put('log', String(term.token)))
        .commit({ timeoutMs: 1_000 });
      await within(cluster, 500, stop);
    }
  };
  // One candidate covers the default.
  const restartOnError = identity !== 'e';
  const onError = (error: unknown): void => {
    if (error instanceof assert.AssertionError) elections.failures.push(error);
    if (error === databaseDown && restartOnError) elections.restarts++;
  };
  const options = { signal: end.signal, onError, ...(restartOnError && { restartOnError }) };
  const campaign = async (): Promise<void> => {
    // `run` resolves after a transfer of the leadership; then campaign again.
    while (!end.signal.aborted) {
      await election.run(lead, options).catch((error) => {
        if (restartOnError || error instanceof assert.AssertionError) throw error;
        return within(cluster, 500, end.signal);
      });
    }
  };
  campaign().catch((error: unknown) => elections.failures.push(error));
  return { ...lone, identity, end };
}

export interface CampaignSize {
  /** The number of faults and transfers. */
  readonly steps?: number;
  /** Versions of the candidates, assigned in turn. */
  readonly versions?: readonly Version[];
}

export interface Campaigns {
  readonly terms: number;
  /** The number of terms with at least one write. */
  readonly writtenTerms: number;
  readonly transfers: number;
  /** The number of task errors that `restartOnError` handled. */
  readonly restarts: number;
}

/**
 * Runs five candidates for one leadership through crashes, partitions, failing tasks and transfers.
 * Checks that guarded writes have ascending tokens, and that one candidate leads at a time, unless
 * leaders are also removed by an operator.
 */
export async function contendForLeadership(
  ends: Ends,
  seed: number,
  isExclusive: boolean,
  { steps = 30, versions = [present] }: CampaignSize = {},
): Promise<Campaigns> {
  const cluster = await createTestCluster({ members: 3, seed });
  const random = new Random(seed);
  const room = isExclusive ? 1 : names.length;
  const elections = new ElectionLog(new ExclusionMonitor(() => cluster.now, room));
  ends.after(() => cluster.close());
  let started = 0;
  const begin = (identity: string): Member => {
    const version = versionAt(versions, started++);
    return start(cluster, { identity, priority: random.below(3), version }, elections);
  };
  const members = names.map(begin);
  ends.after(() => {
    for (const { end } of members) end.abort();
  });
  const witness = cluster.client();
  const observers = versions.map(
    (version) =>
      new Observer(ends, new version.election.Election(clientOf(cluster, version), 'boss')),
  );
  const writing = (async () => {
    for await (const { value } of witness.watch({ key: 'log' })) elections.log.push(Number(value));
  })();
  writing.catch(() => {});
  let transfers = 0;
  for (let step = 0; step < steps; step++) {
    const at = random.below(members.length);
    const member = members[at];
    assert.ok(member !== undefined);
    const { current } = elections;
    const action = random.pick(['cut', 'heal', 'heal', 'crash', 'transfer', 'restart', 'remove']);
    if (action === 'cut') member.cutOff(true);
    if (action === 'heal') for (const each of members) each.cutOff(false);
    if (action === 'restart') cluster.restart(random.pick(cluster.members).name);
    if (action === 'remove' && !isExclusive && current !== undefined) {
      await cluster.advanceUntil(witness.delete(current.key));
    }
    if (action === 'transfer' && current !== undefined) {
      const handed = current.transferTo(member.identity);
      await cluster.advanceUntil(handed.then(() => transfers++).catch(() => {}));
    }
    if (action === 'crash') {
      // The old process is unreachable, and a new process with the same identity replaces it.
      member.cutOff(true);
      member.end.abort();
      members[at] = begin(member.identity);
    }
    if (step % 10 === 9) elections.databaseDownUntil = cluster.now + 3_000;
    await cluster.advance(random.below(4_000));
    elections.assertClean();
  }
  for (const each of members) each.cutOff(false);
  await cluster.advance(30_000);
  elections.assertClean();
  const { current } = elections;
  assert.ok(current !== undefined, 'there must be a leader after the faults');
  for (const { leaders } of observers) assert.equal(leaders.at(-1)?.token, current.token);
  const ordered = elections.log.toSorted((one, other) => one - other);
  assert.deepEqual(elections.log, ordered, 'tokens must never decrease');
  const { count } = await witness.range({ prefix: 'boss/' });
  assert.equal(count, names.length, 'there must be no stale candidates');
  return {
    terms: elections.exclusion.entries,
    writtenTerms: new Set(elections.log).size,
    transfers,
    restarts: elections.restarts,
  };
}
