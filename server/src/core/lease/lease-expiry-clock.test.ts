import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaseId } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import { type LeaseCheckpoint, LeaseClock } from './lease-expiry-clock.ts';
import type { LeaseRecord, LeaseVersion } from './types.ts';

const all = Number.POSITIVE_INFINITY;

function record(id: LeaseId, renewals = 0): LeaseRecord {
  return { id, ttl: 1, remaining: 0, renewals, user: '' };
}

function run(clock: LeaseClock, ticks: number): void {
  for (let at = 0; at < ticks; at++) clock.tick();
}

const ids = (marks: readonly LeaseVersion[]) => marks.map(({ id }) => id);

test('a lease is due one tick after its TTL, and not earlier', () => {
  const clock = new LeaseClock({ ticksPerSecond: 10 });
  clock.started(record('1', 3), 2);
  run(clock, 20);
  assert.deepEqual([clock.hasDue, clock.due(all)], [false, []]);
  run(clock, 1);
  assert.deepEqual([clock.hasDue, clock.due(all)], [true, [{ id: '1', renewals: 3 }]]);
});

test('a lease stays due until it is removed or renewed, and the earliest deadline is first', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  clock.started(record('a'), 3);
  clock.started(record('b'), 1);
  clock.started(record('c'), 2);
  run(clock, 10);
  assert.deepEqual(ids(clock.due(2)), ['b', 'c']);
  assert.deepEqual(ids(clock.due(all)), ['b', 'c', 'a']);
  clock.started(record('b', 1), 5);
  clock.removed('c');
  assert.deepEqual(ids(clock.due(all)), ['a']);
  run(clock, 6);
  assert.deepEqual(clock.due(all), [
    { id: 'a', renewals: 0 },
    { id: 'b', renewals: 1 },
  ]);
});

test('the remaining time of a lease is rounded down to whole seconds', () => {
  const clock = new LeaseClock({ ticksPerSecond: 4 });
  assert.equal(clock.remainingSeconds('1'), undefined);
  clock.started(record('1'), 3);
  const seen = Array.from({ length: 16 }, () => {
    const remaining = clock.remainingSeconds('1');
    clock.tick();
    return remaining;
  });
  assert.deepEqual(seen, [3, 2, 2, 2, 2, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0, 0]);
  assert(clock.hasDue);
  clock.removed('1');
  assert.equal(clock.remainingSeconds('1'), undefined);
});

test('a renewal can shorten the remaining time of a lease', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  clock.started(record('1'), 100);
  clock.started(record('1'), 5);
  run(clock, 6);
  assert.deepEqual(ids(clock.due(all)), ['1']);
});

test('the lease clock supports the longest TTL, and less than one tick per second', () => {
  const clock = new LeaseClock({ ticksPerSecond: 0.3 });
  clock.started(record('long'), 9_000_000_000);
  clock.started(record('short'), 4);
  run(clock, 2);
  assert(!clock.hasDue, 'four seconds are 1.2 ticks, rounded up');
  run(clock, 1);
  assert.deepEqual(ids(clock.due(all)), ['short']);
  assert(Number(clock.remainingSeconds('long')) > 8_999_999_980);
});

test('a checkpoint is due after more than five minutes, and then every five minutes', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  clock.started(record('1', 2), 700);
  const seen: [tick: number, checkpoints: LeaseCheckpoint[]][] = [];
  for (let tick = 1; tick <= 800; tick++) {
    clock.tick();
    const checkpoints = clock.checkpoints(all);
    if (checkpoints.length > 0) seen.push([tick, checkpoints]);
  }
  const mark = { id: '1', renewals: 2 };
  assert.deepEqual(seen, [
    [301, [{ mark, remaining: 399 }]],
    [602, [{ mark, remaining: 98 }]],
  ]);
});

test('a checkpoint is due five minutes after a renewal or a late checkpoint', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  const wanted: number[] = [];
  const runTo = (from: number, to: number, taken: boolean) => {
    for (let tick = from; tick <= to; tick++) {
      clock.tick();
      if (taken && clock.checkpoints(all).length > 0) wanted.push(tick);
    }
  };
  clock.started(record('1'), 5_000);
  runTo(1, 1, true);
  clock.started(record('1', 1), 5_000);
  runTo(2, 400, true);
  runTo(401, 799, false);
  runTo(800, 1_700, true);
  assert.deepEqual(wanted, [302, 800, 1_101, 1_402]);
});

test('a checkpoint rounds up to at least one second', () => {
  const clock = new LeaseClock({ ticksPerSecond: 10 });
  clock.started(record('1'), 400);
  clock.started(record('2'), 300.1);
  run(clock, 3_001);
  assert.deepEqual(
    clock.checkpoints(all).map(({ remaining }) => remaining),
    [100, 1],
  );
});

test('a checkpoint is not due after a renewal, nor for a due or removed lease', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  for (const id of ['renewed', 'due', 'gone', 'kept']) clock.started(record(id), 310);
  run(clock, 301);
  clock.started(record('renewed', 1), 310);
  clock.removed('gone');
  clock.started(record('kept', 1), 1_000);
  run(clock, 10);
  assert.deepEqual(clock.checkpoints(all), []);
  assert.deepEqual(ids(clock.due(all)), ['due']);
});

test('a checkpoint stays due until it is requested, up to the given number at a time', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  for (let at = 0; at < 5; at++) {
    clock.started(record(`${at}`), 10_000);
    clock.tick();
  }
  run(clock, 2_000);
  const taken = [clock.checkpoints(2), clock.checkpoints(2), clock.checkpoints(2)];
  assert.deepEqual(
    taken.map((checkpoints) => checkpoints.map(({ mark }) => mark.id)),
    [['0', '1'], ['2', '3'], ['4']],
  );
  assert.deepEqual(clock.checkpoints(2), []);
});

test('an applied checkpoint shortens the time of a lease whose count restarted', () => {
  const clock = new LeaseClock({ ticksPerSecond: 2 });
  clock.started(record('1'), 1_000);
  clock.checkpointed('1', 100);
  assert.equal(clock.remainingSeconds('1'), 100);
  run(clock, 201);
  assert.deepEqual(ids(clock.due(all)), ['1']);
});

test('an applied checkpoint neither extends a lease nor restores one that is due or removed', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  clock.started(record('1'), 10);
  clock.started(record('due'), 1);
  run(clock, 2);
  for (const id of ['1', 'due', 'gone']) clock.checkpointed(id, 20);
  assert.deepEqual([clock.remainingSeconds('1'), ids(clock.due(all))], [8, ['due']]);
  assert.equal(clock.remainingSeconds('gone'), undefined);
});

test('leases that expire in one tick become due in several steps, in the order of their deadlines', () => {
  const clock = new LeaseClock({ ticksPerSecond: 1 });
  const crowd = 50_000;
  for (let at = 0; at < crowd; at++) clock.started(record(`${at}`), 5);
  run(clock, 2);
  // These leases are queued for the same tick but have later deadlines, which pass before all
  // leases of the tick are processed.
  for (let at = 0; at < crowd; at += 10) clock.started(record(`${at}`, 1), 5 - ((at / 10) % 2));
  clock.started(record('late'), 4);
  run(clock, 4);
  const first = clock.due(all).length;
  assert(first > 0 && first < crowd / 2, `${first} are due at first`);
  run(clock, 20);
  while (clock.step());
  const due = clock.due(all);
  assert.equal(due.length, crowd + 1);
  const deadlines = due.map(({ id, renewals }) => {
    if (id === 'late') return 7;
    return renewals === 0 ? 6 : 8 - ((Number(id) / 10) % 2);
  });
  assert.deepEqual(
    deadlines,
    deadlines.toSorted((left, right) => left - right),
  );
});

class ModelClock {
  readonly #perSecond: number;
  leases: { id: LeaseId; renewals: number; deadline: number; since: number }[] = [];
  now = 0;

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
  }

  started({ id, renewals }: LeaseRecord, seconds: number): void {
    this.removed(id);
    const deadline = this.now + Math.ceil(seconds * this.#perSecond) + 1;
    this.leases.push({ id, renewals, deadline, since: this.now });
  }

  shortened(id: LeaseId, seconds: number): void {
    const deadline = this.now + Math.ceil(seconds * this.#perSecond) + 1;
    for (const lease of this.leases) {
      if (lease.id === id) lease.deadline = Math.min(lease.deadline, deadline);
    }
  }

  removed(id: LeaseId): void {
    this.leases = this.leases.filter((lease) => lease.id !== id);
  }

  due(): { mark: string; deadline: number }[] {
    return this.leases
      .filter(({ deadline }) => deadline <= this.now)
      .map(({ id, renewals, deadline }) => ({ mark: `${id}/${renewals}`, deadline }));
  }

  /** Returns the leases that need a checkpoint, with the tick of their last one. */
  uncheckpointed(): Map<string, number> {
    const wanted = this.leases.filter(
      ({ deadline, since }) =>
        deadline > this.now && this.now - since > Math.ceil(300 * this.#perSecond),
    );
    return new Map(wanted.map(({ id, renewals, since }) => [`${id}/${renewals}`, since]));
  }

  remaining(id: LeaseId, round: (seconds: number) => number): number | undefined {
    const lease = this.leases.find((other) => other.id === id);
    return lease && Math.max(0, round((lease.deadline - 1 - this.now) / this.#perSecond));
  }

  checkpointed(id: LeaseId): void {
    for (const lease of this.leases) if (lease.id === id) lease.since = this.now;
  }
}

const someId = fc.nat(8).map(String);
const someStep = fc.oneof(
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('counts' as const),
      id: someId,
      seconds: fc.oneof(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 1, max: 2_000 })),
    }),
  },
  fc.record({ type: fc.constant('gone' as const), id: someId }),
  fc.record({
    type: fc.constant('checkpointed' as const),
    id: someId,
    seconds: fc.integer({ min: 1, max: 500 }),
  }),
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('ticks' as const),
      ticks: fc.oneof(fc.integer({ min: 1, max: 10 }), fc.integer({ min: 1, max: 500 })),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('checkpoints' as const),
      max: fc.integer({ min: 1, max: 4 }),
    }),
  },
);

test('the lease clock matches a model after random changes', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(0.5, 1, 2.5),
      fc.array(someStep, { minLength: 10, maxLength: 80 }),
      (ticksPerSecond, steps) => {
        const clock = new LeaseClock({ ticksPerSecond });
        const model = new ModelClock(ticksPerSecond);
        let renewals = 0;
        for (const step of steps) {
          if (step.type === 'counts') {
            const counted = record(step.id, renewals++);
            clock.started(counted, step.seconds);
            model.started(counted, step.seconds);
          } else if (step.type === 'gone') {
            clock.removed(step.id);
            model.removed(step.id);
          } else if (step.type === 'checkpointed') {
            clock.checkpointed(step.id, step.seconds);
            model.shortened(step.id, step.seconds);
          } else if (step.type === 'ticks') {
            run(clock, step.ticks);
            model.now += step.ticks;
          } else {
            const wanted = model.uncheckpointed();
            const taken = clock.checkpoints(step.max);
            const sinces = taken.map(({ mark }) => wanted.get(`${mark.id}/${mark.renewals}`));
            const longest = [...wanted.values()].sort((left, right) => left - right);
            assert.deepEqual(sinces, longest.slice(0, step.max));
            assert.equal(new Set(taken.map(({ mark }) => mark.id)).size, taken.length);
            for (const { mark, remaining } of taken) {
              const expected = model.remaining(mark.id, Math.ceil);
              assert.equal(remaining, Math.max(1, Number(expected)));
              model.checkpointed(mark.id);
            }
          }
          const due = model.due();
          const marks = clock.due(all).map(({ id, renewals }) => `${id}/${renewals}`);
          assert.deepEqual(marks.toSorted(), due.map(({ mark }) => mark).sort());
          const deadlineOf = new Map(due.map(({ mark, deadline }) => [mark, deadline]));
          const deadlines = marks.map((mark) => Number(deadlineOf.get(mark)));
          assert.deepEqual(
            deadlines,
            deadlines.toSorted((left, right) => left - right),
          );
          assert.equal(clock.hasDue, due.length > 0);
          for (let id = 0; id <= 8; id++) {
            const remaining = model.remaining(`${id}`, Math.floor);
            assert.equal(clock.remainingSeconds(`${id}`), remaining);
          }
        }
      },
    ),
    { numRuns: 200 },
  );
});
