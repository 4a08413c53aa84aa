import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HeartbeatParams } from '@lockstep/client/protocol';
import { StoreIdentity } from './store-identity.ts';

/** A client of a gateway, and how often it was told that the store was replaced. */
function identity() {
  let resets = 0;
  const store = new StoreIdentity(() => resets++);
  const beat = (clusterId: string, more: Partial<HeartbeatParams> = {}) =>
    store.check({ clusterId, memberId: '1', revision: 5, hasLeader: true, ...more });
  return { store, beat, resets: () => resets };
}

test('an uncertain heartbeat neither replaces the store nor ends the connection', () => {
  const { store, beat, resets } = identity();
  assert.equal(beat('8', { formerClusterIds: ['7'] }), undefined);
  assert.equal(beat('7', { formerClusterIds: ['8', '9'], mayBeReplaced: true }), undefined);
  assert.equal(store.relationTo({ clusterId: '9' }), 'replaced');
  assert.equal(beat('8', { formerClusterIds: ['7'] }), undefined);
  assert.equal(resets(), 0);
  assert.match(String(beat('5', { mayBeReplaced: true })), /the member belongs to cluster 5/);
});

test('a client that knows only an uncertain id is told of a replacement', () => {
  const { beat, resets } = identity();
  beat('7', { formerClusterIds: ['8', '9'], mayBeReplaced: true });
  beat('8', { formerClusterIds: ['7'] });
  assert.equal(resets(), 1);
});

test('a client follows a second restore from an older backup, but never back to the first', () => {
  let replacements = 0;
  const store = new StoreIdentity(() => replacements++);
  const meet = (clusterId, formerClusterIds) =>
    store.check({ clusterId, formerClusterIds, memberId: '1', hasLeader: true, revision: 1 });
  assert.equal(meet('first', ['original']), undefined);
  assert.match(meet('stranger', ['other']), /belongs to cluster stranger/);
  assert.equal(meet('second', ['original']), undefined);
  assert.equal(store.relationTo({ clusterId: 'first' }), 'replaced');
  assert.match(meet('first', ['original']), /belongs to cluster first/);
  assert.equal(replacements, 1);
});

test('[W-14] a client follows a restored store that was emptied, but not the old members', () => {
  const { beat, resets } = identity();
  beat('7', { historyId: 'first' });
  beat('8', { historyId: 'restored', formerClusterIds: ['7'] });
  for (const historyId of ['first', undefined])
    assert.match(String(beat('7', { historyId })), /belongs to cluster 7/);
  assert.match(String(beat('9', { historyId: 'other' })), /belongs to cluster 9/);
  assert.equal(beat('7', { historyId: 'emptied' }), undefined);
  assert.equal(resets(), 2);
});

const oldEpochs = [{ term: 100, revision: 2 }];
const newEpochs = [{ term: 200, revision: 2 }];
const detections = {
  'a lower revision': ({ store, beat }) => {
    beat('7', { revision: 1 });
    store.checkRevision(1, 5);
  },
  'its history ID': ({ beat }) => beat('7', { historyId: 'second' }),
  'its cluster ID': ({ beat }) => beat('8', { formerClusterIds: ['7'] }),
  'its epochs': ({ beat }) => beat('7', { epochs: newEpochs }),
};
for (const [evidence, detect] of Object.entries(detections)) {
  test(`[W-16] a new store that was detected by ${evidence} is reported once, and so is its rollback`, () => {
    const client = identity();
    const { store, beat, resets } = client;
    beat('7', { historyId: 'first', epochs: oldEpochs });
    store.epochsUntil = 0;
    detect(client);
    assert.equal(resets(), 1);
    const { clusterId } = store.history;
    beat(clusterId, { historyId: 'second', epochs: newEpochs });
    assert.equal(resets(), 1);
    store.epochsUntil = 0;
    beat(clusterId, { historyId: 'second', epochs: [...newEpochs, { term: 300, revision: 4 }] });
    assert.equal(resets(), 2);
  });
}

test('[W-16] epochs that a connection reported before a reset still reveal the next rollback', () => {
  const { store, beat, resets } = identity();
  beat('7', { epochs: oldEpochs });
  store.checkRevision(1, 5);
  beat('7');
  store.epochsUntil = 0;
  beat('7', { epochs: [...oldEpochs, { term: 300, revision: 4 }] });
  assert.equal(resets(), 2);
});
