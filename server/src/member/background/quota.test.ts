import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../core/raft/membership.ts';
import { Quota } from './quota.ts';

const mebibyte = 1024 * 1024;

/** Returns the quota of member a, which has 100 MiB. The others have reported these mebibytes. */
function quotaWith(
  voters: Record<string, number>,
  learners: Record<string, number> = {},
  mode = 'periodic',
) {
  const all = { ...voters, ...learners };
  const made = new Quota({
    options: {
      memberId: 'a',
      quotaBytes: 100 * mebibyte,
      stateBytesMax: 150 * mebibyte,
      autoCompaction: { mode },
    },
    raft: { membership: membershipOf(['a', ...Object.keys(voters)], Object.keys(learners)) },
    links: { peer: (id) => (id in all ? { quotaBytes: all[id] * mebibyte } : undefined) },
  });
  made.update();
  return made;
}

const quota = quotaWith({});
const use = (live: number, history = 0, retained = 0) => ({
  stateBytes: (live + history) * mebibyte,
  liveBytes: live * mebibyte,
  retainedBytes: retained * mebibyte,
});
const warning = (stateBytes: number) => quota.problems(stateBytes, String)[0];

test('writes stop at the quota that a majority has, and history goes at the one that a majority lacks', () => {
  const applied = ({ memberId, bytes, historyBytes }: Quota) =>
    `${memberId} ${bytes / mebibyte} ${historyBytes / mebibyte}`;
  const unknown = Infinity;
  assert.equal(applied(quotaWith({ b: 100, c: 200 })), 'a 100 100');
  assert.equal(applied(quotaWith({ b: 2, c: 100 })), 'a 100 100');
  assert.equal(applied(quotaWith({ b: 20, c: 50 })), 'c 50 50');
  assert.equal(applied(quotaWith({ b: 200, c: 300 })), 'b 200 200');
  assert.equal(applied(quotaWith({ b: 50 }, { c: 20 })), 'b 50 100');
  assert.equal(applied(quotaWith({ b: unknown, c: 200 })), 'c 200 200');
  assert.equal(applied(quotaWith({ b: unknown, c: unknown })), 'a 100 100');
});

test('a member stops for its memory only if the others have more', () => {
  const smallest = quotaWith({ b: 200, c: 200 });
  assert.equal(smallest.reasonToStop(149 * mebibyte), undefined);
  assert.match(
    smallest.reasonToStop(150 * mebibyte) ?? '',
    /only has enough memory for 150\.0 MiB/,
  );
  assert.equal(quotaWith({ b: 100, c: 200 }).reasonToStop(150 * mebibyte), undefined);
});

test('a learner is too small only if the cluster has more space than it does', () => {
  const uneven = quotaWith({}, { b: 20, c: 100 });
  assert.equal(uneven.isTooSmall('b', 19 * mebibyte), false);
  assert.equal(uneven.isTooSmall('b', 20 * mebibyte), true);
  assert.equal(uneven.isTooSmall('c', 101 * mebibyte), false, 'a full cluster can be repaired');
});

test('the alarm is raised at the quota and cleared at nine tenths of it', () => {
  const decisions = [89, 90, 91, 99, 100, 101].map((part) => {
    const decide = (alarmed: boolean) => quota.decide(use(part), alarmed);
    return [part, decide(false), decide(true)];
  });
  assert.deepEqual(decisions, [
    [89, undefined, 'clear'],
    [90, undefined, 'clear'],
    [91, undefined, undefined],
    [99, undefined, undefined],
    [100, 'raise', undefined],
    [101, 'raise', undefined],
  ]);
});

test('the warning starts at four fifths of the quota and says which writes are refused', () => {
  assert.equal(warning(80 * mebibyte - 1), undefined);
  assert.match(warning(80 * mebibyte) ?? '', /uses 80\.0 MiB, 80% of the 100\.0 MiB .*\. At 100%/);
  assert.match(warning(100 * mebibyte - 1) ?? '', / 99% .*\. At 100%/);
  assert.match(warning(100 * mebibyte) ?? '', / 100% .*\. Writes that add data are rejected/);
  for (const used of [80, 100]) assert.match(warning(used * mebibyte) ?? '', /"lockstep usage"/);
});

test('history fills the quota only if no compaction will discard it', () => {
  assert.equal(quota.status(use(90, 9.9)), 'available');
  assert.equal(quota.status(use(90, 10)), 'reclaiming');
  assert.equal(quota.decide(use(90, 10), false), undefined);
  assert.equal(quota.decide(use(90, 5), true), 'clear');
  assert.equal(quota.status(use(91, 9)), 'exhausted');
  assert.equal(quotaWith({}, {}, 'off').status(use(10, 90)), 'exhausted');
  assert.equal(quotaWith({ b: 200 }).status(use(10, 90)), 'exhausted');
});

test('what snapshots retain counts toward the quota only if the memory beyond it is used up', () => {
  assert.equal(quota.status(use(80, 19, 50)), 'available');
  assert.equal(quota.status(use(80, 19, 51)), 'reclaiming');
  assert.equal(quota.status(use(80, 0, 70)), 'exhausted');
});

test('the leases of one user can take a quarter of the quota', () => {
  const leases = { bytesOf: (user: string) => (user === 'ada' ? 25 * mebibyte : 1) };
  assert.match(
    quota.leaseRefusal(leases, 'ada') ?? '',
    /space exceeded; .* ada has reached the per-user limit of 25\.0 MiB/,
  );
  assert.equal(quota.leaseRefusal(leases, 'bob'), undefined);
  assert.equal(quota.leaseRefusal(leases, undefined), undefined, 'without authentication');
});
