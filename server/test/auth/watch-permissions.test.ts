import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import type { WatchRequest } from '../../src/store.ts';
import { AuthRig } from '../support/auth-rig.ts';

const range = { key: 'a' as ByteString, rangeEnd: '' as ByteString };
const request: WatchRequest = {
  ranges: [range],
  startRevision: 0,
  prevKv: false,
  noPut: false,
  noDelete: false,
  keysOnly: false,
  progressNotify: false,
  credits: undefined,
};

function watching(rig: AuthRig) {
  const received: string[] = [];
  const watches = rig.service.openWatches({
    ready: () => true,
    events: (watchIds, { revision }) => received.push(`${watchIds.join()} at ${revision}`),
    progress: () => {},
    ended: (watchId, { reason, resumeRevision }) =>
      received.push(`${watchId} ended: ${reason}, resume at ${resumeRevision}`),
  });
  const ada = rig.as('ada');
  const create = (watchId: number, watched: WatchRequest) =>
    watches.create(watchId, watched, ada, () => received.push(`${watchId} started`));
  return { create, watches, received };
}

async function put(rig: AuthRig): Promise<void> {
  assert.equal(await rig.call(rig.as('root'), 'kv.put', { key: 'a', value: '' }), 'ok');
}

test('[W-102] a watch with an expired token is not canceled when other permissions change', async () => {
  const rig = new AuthRig().user('ada', ['read', 'a']).enforce();
  const { create, watches, received } = watching(rig);
  create(1, request);
  rig.now += 400_000;
  rig.addUser('bob');
  await put(rig);
  assert.deepEqual(received, ['1 started', '1 at 2']);
  assert.throws(() => create(2, request), { code: 'invalid_auth_token' });
  watches.close();
});

test('[W-102] a watch is canceled with the revision to resume from when its permission is revoked, and other watches continue', async () => {
  const rig = new AuthRig().user('ada', ['read', 'a'], ['read', 'b']).enforce();
  const { create, watches, received } = watching(rig);
  create(1, request);
  create(2, { ...request, ranges: [{ ...range, key: 'b' as ByteString }] });
  assert.throws(() => create(1, request), { code: 'watch_id_taken' });
  await put(rig);
  rig.revoke('ada', 'a');
  await put(rig);
  rig.revoke('ada', 'b');
  assert.deepEqual(received, [
    '1 started',
    '2 started',
    '1 at 2',
    '1 ended: permission_denied, resume at 3',
    '2 ended: permission_denied, resume at 2',
  ]);
  watches.close();
});
