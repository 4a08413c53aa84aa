import type { ByteString } from '@lockstep/client/protocol';
import { assert } from '../../../server/src/core/base/assert.ts';
import type { Member } from '../../../server/src/member/member.ts';
import { checkHistory, type HistoryReport } from '../../support/checkers/check-history.ts';
import { History, type Outcome, type Request } from '../../support/checkers/history.ts';
import { Checks } from '../checks/checks.ts';
import { Coverage } from '../checks/coverage.ts';
import { SimClient } from '../clients/sim-client.ts';
import { SimWatcher } from '../clients/sim-watcher.ts';
import { SimCluster } from './sim-cluster.ts';
import type { SimHost } from './sim-host.ts';

const timeoutMs = 20_000;

/** A simulated cluster with all checks, whose steps are controlled by a test. */
export class ScriptedCluster {
  readonly coverage = new Coverage();
  readonly checks = new Checks(this.coverage);
  readonly history = new History();
  readonly cluster: SimCluster;
  readonly trace: string[] = [];
  readonly #client: SimClient;

  constructor(voters = 3, { seed = 6, joiners = 0 } = {}) {
    this.cluster = new SimCluster({
      seed,
      voters,
      joiners,
      checks: this.checks,
      coverage: this.coverage,
      trace: (line) => this.trace.push(line),
    });
    const { cluster, history, coverage } = this;
    const world = { cluster, history, coverage, random: cluster.random };
    this.#client = new SimClient('script', world, { delayMsMax: 0, lossOneIn: 0 });
    for (const host of cluster.hosts) if (host.founding) cluster.start(host);
    this.until(() => cluster.leader !== undefined, 'a leader is elected');
    this.pass(1_000);
  }

  get leader(): SimHost {
    const { leader } = this.cluster;
    assert(leader !== undefined, 'there is a leader');
    return leader;
  }

  get followers(): SimHost[] {
    return this.cluster.running.filter((host) => host !== this.leader);
  }

  pass(ms: number): void {
    const until = this.cluster.time.now + ms;
    this.#run(() => this.cluster.time.now >= until, ms + 1_000, 'time passes');
  }

  until(holds: () => boolean, what: string, ms = timeoutMs): void {
    this.#run(holds, ms, what);
  }

  #run(holds: () => boolean, ms: number, what: string): void {
    const end = this.cluster.time.now + ms;
    while (!holds()) {
      assert(this.cluster.time.now < end, `timed out waiting until ${what}`);
      assert(this.cluster.step(), 'the simulation has no more events');
      this.checks.check(this.cluster.hosts);
    }
  }

  /** Sends a request and advances the clock until the call has an outcome. */
  request(request: Request, host = this.leader): Outcome {
    const call = this.begin(request, host);
    this.until(() => call.outcome !== undefined, 'the request has an outcome');
    assert(call.outcome !== undefined, 'the request must have an outcome');
    return call.outcome;
  }

  /** Sends a request without advancing the clock. */
  begin(request: Request, host = this.leader): { outcome: Outcome | undefined } {
    const call: { outcome: Outcome | undefined } = { outcome: undefined };
    this.#client.request(request, host, (outcome) => {
      call.outcome = outcome;
    });
    return call;
  }

  /** Returns the revision of the put. */
  put(key: string, value: string, host = this.leader): number {
    const outcome = this.request({ type: 'put', key, value }, host);
    assert(
      outcome.type === 'ok',
      `a put must be acknowledged, but the outcome is ${JSON.stringify(outcome)}`,
    );
    return outcome.revision;
  }

  /** Creates a watcher of all keys or a prefix; the test must attach the watcher to a member. */
  watcher(name: string, prefix = ''): SimWatcher {
    const { coverage, history } = this;
    const watch = { name, prefix: prefix as ByteString, prevKv: true };
    return new SimWatcher(this.cluster, { coverage, history }, watch);
  }

  memberOf(host: SimHost): Member {
    assert(host.member !== undefined, `${host.name} runs`);
    return host.member;
  }

  /** Runs until all members have applied the same entries, and compares their states. */
  settle(): void {
    this.until(() => {
      const indexes = this.cluster.running.map(({ member }) => member?.appliedIndex);
      return this.cluster.leader !== undefined && new Set(indexes).size === 1;
    }, 'all members have applied the same entries');
    this.checks.compareStates(this.cluster.hosts);
  }

  /** Checks the history of requests and watches. @throws Violation */
  check(): HistoryReport {
    this.history.close();
    return checkHistory(this.history, this.checks.reference.store.compactRevision);
  }
}
