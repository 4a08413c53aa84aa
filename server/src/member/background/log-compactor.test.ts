import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../core/raft/membership.ts';
import { Raft } from '../../core/raft/raft.ts';
import { LogCompactor } from './log-compactor.ts';

/** Returns a sole voter with `count` committed entries of `bytes` bytes. */
function raftWith(count: number, bytes: number): Raft {
  const raft = new Raft(
    {
      id: '1',
      seed: 1,
      electionTicks: 10,
      heartbeatTicks: 1,
      preVote: true,
      checkQuorum: true,
      inflightMessagesMax: 8,
      inflightBytesMax: 1 << 20,
      messageBytesMax: 1 << 20,
      commitBytesMax: 1 << 30,
      uncommittedBytesMax: 1 << 30,
    },
    {
      hardState: { term: 1, vote: '', commit: 1 },
      snapshot: { index: 1, term: 1, membership: membershipOf(['1']) },
      entries: [],
    },
  );
  const run = (): void => {
    for (let ready = raft.take(); ready !== undefined; ready = raft.take()) {
      if (ready.write !== undefined) raft.persisted(ready.write.batch);
    }
  };
  raft.campaign();
  run();
  for (let at = 0; at < count; at++) {
    raft.propose([new Uint8Array(bytes)], at + 1);
    run();
  }
  return raft;
}

function compact(raft, retention) {
  const machine = { stateBytes: 0 };
  const member = { raft, options: { retention }, appliedIndex: raft.committed, machine };
  new LogCompactor({ ...member, links: { isUp: () => false } }, assert.fail).step();
  return raft.firstIndex;
}

test('small entries are kept up to the entry limit', () => {
  const raft = raftWith(200, 10);
  assert.equal(compact(raft, { entries: 100, bytes: 1 << 20 }), 103);
});

test('large entries are kept up to the byte limit, even if few remain', () => {
  const raft = raftWith(200, 10_000);
  compact(raft, { entries: 1_000, bytes: 100_000 });
  assert(raft.logBytes <= 100_000, `${raft.logBytes} bytes are left`);
  assert(raft.lastIndex - raft.firstIndex < 10);
});

test('the log is not compacted before a tenth of the limit can be removed', () => {
  const raft = raftWith(105, 10);
  assert.equal(compact(raft, { entries: 100, bytes: 1 << 20 }), 2);
});

test('a leader keeps only a few megabytes of the entries that every member has', () => {
  const raft = raftWith(100, 100_000);
  compact(raft, { entries: 5_000, bytes: 64 << 20 });
  assert.equal(raft.lastIndex - raft.firstIndex + 1, 37);
});

test('a leader keeps the large entries that a follower needs', () => {
  const raft = raftWith(100, 100_000);
  raft.progress.set('2', { member: '2', state: 'replicate', match: 10 });
  assert(compact(raft, { entries: 5_000, bytes: 64 << 20 }) <= 11);
});
