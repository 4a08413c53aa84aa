/** Tests of `npm run sim` itself: options, workers and shrinking. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { History } from '../../support/checkers/history.ts';
import { timelinePage } from '../../support/checkers/timeline.ts';
import { timelineOf } from '../../support/checkers/timeline-lanes.ts';
import { MessageRate } from '../checks/message-rate.ts';
import type { SimReport, TaskRunner } from '../cluster/sim-task.ts';
import { markFaults } from '../faults/fault-marks.ts';
import { faultKinds, planOf, type SimPlan } from '../plan.ts';
import { simulate } from '../simulate.ts';
import { ruleOf } from './rule.ts';
import { swarm } from './seed-swarm.ts';
import { shrink } from './shrink.ts';
import { commandOf, OptionError, parseSimOptions } from './sim-options.ts';
import { SimWorker } from './sim-worker.ts';

function words(line: string): string[] {
  return line.split(' ').filter((word) => word !== '');
}

describe('parseSimOptions', () => {
  test('parses the command that commandOf returns to the same plan', () => {
    const plans = [
      planOf(7),
      planOf(0, { without: ['crash', 'one-way partition'], faultPhaseMs: 1_250, clients: 1 }),
    ];
    for (const plan of plans) {
      const line = commandOf(plan).replace('npm run sim -- ', '');
      assert.deepEqual(parseSimOptions(words(line)), { type: 'replay', plan, timeline: undefined });
    }
  });

  test('accepts --torment as an alias of --fault-phase', () => {
    const old = parseSimOptions(words('--seed 7 --torment 9000'));
    assert.deepEqual(old, parseSimOptions(words('--seed 7 --fault-phase 9000')));
  });

  const refused: Record<string, RegExp> = {
    '--seed x': /invalid --seed "x"; use an integer from 0 /,
    '--seed -1': /--seed/,
    '--seeds 0': /invalid --seeds "0"; use an integer from 1/,
    '--seeds 1e3': /"1e3"/,
    '--minutes 0.5': /invalid --minutes/,
    '--seed 1 --from 3':
      /--from cannot be used with --seed; it requires --seeds or --minutes or --world/,
    '--seeds 9 --timeline x.html': /--timeline cannot be used with --seeds/,
    '--planted --seed 1': /--seed cannot be used with --planted/,
    '--seed 1 --without crash,fire': /unknown fault "fire" in --without; valid faults are crash, /,
    '--seed 1 --timeline history.txt': /must end in \.html/,
    '--seed 1 --clients 0': /invalid --clients "0"/,
    '--speed 1': /Unknown option '--speed'/,
    'seed 1': /unexpected argument "seed"/,
  };
  for (const [line, sentence] of Object.entries(refused)) {
    test(`"${line}" throws an OptionError with the reason`, () => {
      assert.throws(
        () => parseSimOptions(words(line)),
        (error) => error instanceof OptionError && sentence.test(error.message),
      );
    });
  }
});

test('ruleOf omits numbers, members and keys, and distinguishes violated rules', () => {
  const one = 'lost: config/a=v12... was acknowledged at revision 7, the store has x=v13';
  const other = 'lost: lock/b=undefined was acknowledged at revision 912, the store has cas=n4';
  assert.equal(ruleOf(one), ruleOf(other));
  assert.equal(
    ruleOf('a and b differ in state at index 4'),
    ruleOf('c and e differ in state at index 71'),
  );
  const ruleWith = (value: string, revision: number): string =>
    ruleOf(`w1 received {"key":"${value}","n":[${revision}]}, expected ${value} "${value}"`);
  assert.equal(ruleWith('v7....', 3), ruleWith('v12', 40));
  assert.equal(ruleOf('b lowered its term\n at x.ts:7'), 'M lowered its term');
  assert.notEqual(ruleOf('b lowered its term'), ruleOf('b lowered its commit index'));
});

test('a run fails if a member sends too many messages, but not with a busy member', () => {
  const rate = new MessageRate();
  for (let now = 0; now < 10_000; now += 10) rate.count('a', 90, now);
  rate.count('b', 600, 10_000);
  assert.throws(
    () => rate.count('b', 600, 10_050),
    /^InvariantError: liveness: b sent 1200 messages/,
  );
});

test('a timeline marks faults and new leaders, but not client calls', () => {
  const history = new History();
  const lines: string[] = [];
  const mark = markFaults(history);
  const plan = planOf(7, { faultPhaseMs: 12_000 });
  simulate(plan, {
    history,
    trace: (line) => {
      lines.push(line);
      mark(line);
    },
  });
  const kinds = history.faults.map(({ what }) => what);
  assert.ok(kinds.some((what) => / became the leader/.test(what)));
  assert.ok(kinds.includes('healed'));
  assert.ok(kinds.length < lines.length / 4, `${kinds.length} of ${lines.length}`);
  assert.ok(!kinds.some((what) => /^c\d/.test(what)));
  const page = timelinePage(history, { title: commandOf(plan) });
  assert.ok(page.includes('became the leader'));
  assert.equal(timelineOf(history).lanes.filter(({ name }) => /^w\d: /.test(name)).length, 4);
});

describe('shrink', () => {
  /**
   * Fails if crashes and network faults are enabled and the plan has at least three clients and
   * 9,000 ms.
   */
  const fails = async ({ without, clients, faultPhaseMs }: SimPlan): Promise<boolean> =>
    !without.includes('crash') &&
    !without.includes('weather') &&
    clients >= 3 &&
    faultPhaseMs >= 9_000;

  test('reduces a failing plan to the faults, clients and time that it needs', async () => {
    const { plan } = await shrink(planOf(5), fails);
    const needed = faultKinds.filter((fault) => !plan.without.includes(fault));
    assert.deepEqual(needed, ['crash', 'weather']);
    assert.equal(plan.clients, 3);
    assert.ok(plan.faultPhaseMs >= 9_000 && plan.faultPhaseMs <= 9_250, String(plan.faultPhaseMs));
    assert.equal(plan.seed, 5);
  });

  test('stops after the maximum number of runs with a failing plan', async () => {
    let runs = 0;
    const counting = (plan: SimPlan): Promise<boolean> => {
      runs++;
      return fails(plan);
    };
    const { plan, tries } = await shrink(planOf(5), counting, 6);
    assert.equal(tries, 6);
    assert.equal(runs, 6);
    assert.ok(await fails(plan));
    assert.ok(plan.without.length > 0);
  });

  test('returns the plan unchanged if nothing can be removed', async () => {
    const { plan } = await shrink(planOf(5), async () => false);
    assert.deepEqual(plan, planOf(5));
  });
});

describe('a swarm', () => {
  /** Seeds take different numbers of event loop iterations, so that they finish out of order. */
  function runnerOf(failing: readonly number[]): () => TaskRunner {
    return () => ({
      run: async ({ plan }): Promise<SimReport> => {
        for (let turns = (plan.seed * 7) % 11; turns > 0; turns--) await Promise.resolve();
        if (failing.includes(plan.seed)) {
          return { type: 'failed', kind: 'Error', message: `seed ${plan.seed}`, stack: '' };
        }
        const reached = plan.seed % 2 === 0 ? ['leader elected'] : ['leader crashed'];
        return { type: 'held', acknowledged: plan.seed, events: 1, reached };
      },
      close: async () => {},
    });
  }

  function run(workers: number, failing: readonly number[] = []) {
    const options = { first: 1, seeds: 40, untilMs: 1, changes: {}, workers, progress: () => {} };
    return swarm({ ...options, now: () => 0, makeWorker: runnerOf(failing) });
  }

  test('returns the same result with one worker and with seven', async () => {
    const [one, seven] = [await run(1), await run(7)];
    assert.equal(one.done, 40);
    assert.equal(one.acknowledged, 820);
    assert.equal(seven.done, one.done);
    assert.equal(seven.acknowledged, one.acknowledged);
    assert.equal(seven.reached.table(), one.reached.table());
    assert.match(one.reached.table(), /^ +20 {2}leader elected$/m);
  });

  for (const workers of [1, 2, 7]) {
    test(`reports the lowest failing seed with ${workers} workers`, async () => {
      const { failure, done } = await run(workers, [13, 11, 12, 30]);
      assert.equal(failure?.plan.seed, 11);
      assert.ok(done < 30, `${done} seeds ran`);
    });
  }

  test('starts no seed after its time limit', async () => {
    let now = 0;
    const options = { first: 1, seeds: 40, untilMs: 3, changes: {}, workers: 1 };
    const result = await swarm({
      ...options,
      now: () => now++,
      progress: () => {},
      makeWorker: runnerOf([]),
    });
    assert.equal(result.done, 3);
  });
});

describe('a worker', () => {
  const broken = (body: string): URL => new URL(`data:text/javascript,${encodeURIComponent(body)}`);
  const task = { plan: planOf(3, { faultPhaseMs: 2_000, clients: 1 }) };

  async function reportOf(imports: string[], msMax = 60_000): Promise<SimReport> {
    const worker = new SimWorker({ imports, msMax });
    try {
      return await worker.run(task);
    } finally {
      await worker.close();
    }
  }

  test('runs a plan in a new process', async () => {
    const report = await reportOf([]);
    assert.equal(report.type, 'held');
    assert.ok(report.type === 'held' && report.reached.includes('leader elected'));
  });

  test('reports a crashed process with its output', async () => {
    const dying =
      'process.on("message", () => { console.error("no more memory"); process.exit(9); })';
    const report = await reportOf([broken(dying).href]);
    assert.equal(report.type, 'lost');
    assert.match(
      report.type === 'lost' ? report.message : '',
      /exited with code 9\nno more memory/,
    );
  });

  test('kills a process that hangs', async () => {
    const hanging = 'process.on("message", () => { for (;;) {} })';
    const report = await reportOf([broken(hanging).href], 200);
    assert.equal(report.type, 'lost');
    assert.match(report.type === 'lost' ? report.message : '', /^the worker timed out after 0.2 s/);
  });
});
