import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message } from '../../core/raft/message.ts';
import { CommitNotices, holdMs } from './commit-notice-batching.ts';

function leader() {
  let nowMs = 0;
  let timer: (() => void) | undefined;
  const sent: string[] = [];
  const notices = new CommitNotices(
    { post: ({ type, to }) => sent.push(`${type} to ${to}`), flush: () => sent.push('flush') },
    {
      monotonicMs: () => nowMs,
      every: (_ms, run) => {
        timer = run;
        return () => {
          timer = undefined;
        };
      },
    },
  );
  /** Returns the messages that are sent immediately. */
  const post = (type: Message['type'], to = 'b') => {
    notices.post({ type, to } as Message);
    return sent.splice(0);
  };
  const pass = (ms: number) => {
    nowMs += ms;
    timer?.();
    return sent.splice(0);
  };
  const writeTwice = () => {
    for (const type of ['appendRequest', 'commitNotice', 'appendRequest'] as const) post(type);
  };
  return { notices, post, pass, writeTwice };
}

test('the notice for a write after an idle period is sent immediately', () => {
  const { post, pass } = leader();
  for (let write = 0; write < 3; write++) {
    post('appendRequest');
    assert.deepEqual(post('commitNotice'), ['commitNotice to b']);
    pass(holdMs);
  }
});

test('during steady writes a notice is sent before the next message, or else after a short time', () => {
  const { post, pass, writeTwice } = leader();
  writeTwice();
  assert.deepEqual(post('commitNotice'), []);
  assert.deepEqual(post('appendRequest'), ['commitNotice to b', 'appendRequest to b']);
  assert.deepEqual(post('commitNotice'), []);
  assert.deepEqual(pass(holdMs), ['commitNotice to b', 'flush']);
  assert.deepEqual(pass(holdMs), []);
  assert.deepEqual(post('commitNotice'), ['commitNotice to b']);
});

test('a follower with recent client writes or reads gets its notices immediately', () => {
  for (const type of ['forwardedProposal', 'readIndexRequest'] as const) {
    const { notices, post, pass, writeTwice } = leader();
    notices.received({ type, from: 'b' } as Message);
    writeTwice();
    assert.deepEqual(
      [post('commitNotice', 'c'), post('commitNotice')],
      [[], ['commitNotice to b']],
    );
    pass(1_000);
    writeTwice();
    assert.deepEqual(post('commitNotice'), []);
  }
});
