import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeFrame, encodeFrame, type HandshakeInfo, peerProtocolVersion } from './frame.ts';

const self: HandshakeInfo = {
  protocol: peerProtocolVersion,
  clusterId: '42',
  initialCluster: 'a=a:2380',
  memberId: '1',
  directoryId: 'd',
  name: 'a',
  peerAddress: 'a:2380',
  clientAddress: 'a:2379',
  fresh: false,
  versions: { lowest: 2, highest: 5 },
  clusterVersion: 3,
};

test('hello and welcome frames carry the supported cluster versions', () => {
  for (const frame of [
    { type: 'hello', to: '2', self },
    { type: 'welcome', self },
    { type: 'welcome', self, wallMs: 7 },
    { type: 'welcome', self, wallMs: 7, quotaBytes: 2 ** 33 },
    { type: 'welcome', self, wallMs: 7, quotaBytes: 2 ** 33, diskBytes: 2 ** 40 },
  ] as const) {
    assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
  }
});
