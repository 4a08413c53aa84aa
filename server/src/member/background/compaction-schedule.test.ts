import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import {
  type AutoCompactionOptions,
  CompactionSchedule,
  type HistoryState,
} from './compaction-schedule.ts';

const roomy = { historyBytes: 0, historyBytesMax: 1_000 };

/** Returns the proposal for a store that has not freed any memory yet. */
function tickUnswept(
  auto: CompactionSchedule,
  state: Omit<HistoryState, 'sweptRevision'>,
): number | undefined {
  return auto.tick({ ...state, sweptRevision: 0 });
}

function compaction(options: Partial<AutoCompactionOptions>): CompactionSchedule {
  return new CompactionSchedule({
    mode: 'periodic',
    retentionTicks: 100,
    revisions: 50,
    everyTicks: 20,
    ...options,
  });
}

/**
 * Simulates a store that writes one revision per tick and compacts when proposed. Returns each
 * proposal with its revision.
 */
function simulate(
  auto: CompactionSchedule,
  ticks: number,
  room: (compactRevision: number) => Pick<HistoryState, 'historyBytes' | 'historyBytesMax'>,
): [revision: number, target: number][] {
  const said: [number, number][] = [];
  let compactRevision = 0;
  for (let revision = 1; revision <= ticks; revision++) {
    const target = tickUnswept(auto, { revision, compactRevision, ...room(compactRevision) });
    if (target === undefined) continue;
    said.push([revision, target]);
    compactRevision = target;
  }
  return said;
}

describe('periodic compaction', () => {
  test('keeps the retention period to a tenth and proposes at the configured interval', () => {
    const said = simulate(compaction({}), 200, () => roomy);
    assert.deepEqual(said, [
      [101, 1],
      [121, 21],
      [141, 41],
      [161, 61],
      [181, 81],
    ]);
  });

  test('proposes nothing more when nothing was written for the retention period', () => {
    const auto = compaction({});
    const said = new Set<number | undefined>();
    for (let at = 0; at < 500; at++) {
      const compactRevision = said.has(7) ? 7 : 0;
      said.add(tickUnswept(auto, { revision: 7, compactRevision, ...roomy }));
    }
    assert.deepEqual([...said], [undefined, 7]);
  });

  test('repeats a proposal at the next interval when it was not applied', () => {
    const auto = compaction({});
    const turns: number[] = [];
    for (let tick = 0; tick < 150; tick++) {
      if (tickUnswept(auto, { revision: 7, compactRevision: 0, ...roomy }) === 7) turns.push(tick);
    }
    assert.deepEqual(turns, [100, 120, 140]);
  });
});

test('revision mode keeps the configured number of newest revisions', () => {
  const auto = compaction({ mode: 'revision' });
  assert.deepEqual(
    simulate(auto, 100, () => roomy),
    [
      [51, 1],
      [71, 21],
      [91, 41],
    ],
  );
});

test('mode off never compacts, even when history exceeds its limit', () => {
  const auto = compaction({ mode: 'off' });
  assert.deepEqual(
    simulate(auto, 500, () => ({ historyBytes: 2_000, historyBytesMax: 1_000 })),
    [],
  );
});

describe('compaction at the history limit', () => {
  const full = { historyBytes: 1_001, historyBytesMax: 1_000 };
  for (const mode of ['periodic', 'revision'] as const) {
    test(`compacts about half of the history in mode ${mode}`, () => {
      const auto = compaction({ mode, retentionTicks: 1_000_000, revisions: 1_000_000 });
      assert.equal(tickUnswept(auto, { revision: 900, compactRevision: 100, ...roomy }), undefined);
      assert.equal(tickUnswept(auto, { revision: 900, compactRevision: 100, ...full }), 500);
    });
  }

  test('waits until memory is freed before it proposes again', () => {
    const auto = compaction({ retentionTicks: 1_000_000, everyTicks: 30 });
    const at = (compactRevision: number, room: typeof full) =>
      tickUnswept(auto, { revision: 900, compactRevision, ...room });
    const waits = [at(100, full), at(500, full), at(500, full)];
    assert.deepEqual(waits, [500, undefined, undefined]);
    assert.deepEqual([at(500, full), at(700, roomy), at(700, full)], [700, undefined, 800]);
  });

  test('proposes again immediately if too little memory was freed', () => {
    const auto = compaction({ retentionTicks: 1_000_000, everyTicks: 3_000 });
    const at = (compactRevision: number, sweptRevision: number) =>
      auto.tick({ revision: 900, compactRevision, sweptRevision, ...full });
    assert.deepEqual([at(100, 100), at(500, 499), at(500, 500)], [500, undefined, 700]);
  });

  test('compacts up to the newest revision at most', () => {
    const auto = compaction({ everyTicks: 1 });
    assert.equal(tickUnswept(auto, { revision: 10, compactRevision: 9, ...full }), 10);
    assert.equal(tickUnswept(auto, { revision: 10, compactRevision: 10, ...full }), undefined);
  });

  test('does not start at exactly the limit', () => {
    const auto = compaction({});
    const state = { revision: 10, compactRevision: 0, historyBytes: 1_000, historyBytesMax: 1_000 };
    assert.equal(tickUnswept(auto, state), undefined);
  });
});

test('a proposal lies above the compact revision, at most at the newest revision, and is old enough', async () => {
  const options = fc.record({
    mode: fc.constantFrom('periodic' as const, 'revision' as const),
    retentionTicks: fc.nat(60),
    revisions: fc.nat(30),
    everyTicks: fc.nat(30),
  });
  const step = fc.record({ writes: fc.nat(3), applied: fc.boolean(), full: fc.boolean() });
  await fc.assert(
    fc.property(options, fc.array(step, { maxLength: 300 }), (chosen, steps) => {
      const auto = new CompactionSchedule(chosen);
      const revisions: number[] = [];
      let revision = 1;
      let compactRevision = 0;
      for (const [tick, { writes, applied, full }] of steps.entries()) {
        revision += writes;
        revisions.push(revision);
        const room = full ? { historyBytes: 2, historyBytesMax: 1 } : roomy;
        const target = tickUnswept(auto, { revision, compactRevision, ...room });
        if (target === undefined) continue;
        assert(target > compactRevision && target <= revision, `${target} of ${revision}`);
        assert(Number.isInteger(target));
        if (!full && chosen.mode === 'revision') assert.equal(target, revision - chosen.revisions);
        if (!full && chosen.mode === 'periodic') {
          const old = revisions[tick - chosen.retentionTicks];
          assert(old !== undefined && target <= old, `${target} is younger than the retention`);
        }
        if (applied) compactRevision = target;
      }
    }),
  );
});
