import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Machine } from '../../core/state-machine.ts';
import { decodeFrame, encodeFrame, handshakeInfoOf } from './frame.ts';
import { IncomingLink } from './incoming-link.ts';

/** Returns the ticks at which a link answers, if each tick delivers the given frames. */
function pongTicks(framesAt) {
  const ids = { clusterId: '1', memberId: '2', directoryId: 'd', name: 'a', initialCluster: '' };
  const addresses = { peerAddress: 'a:1', clientAddress: 'a:2' };
  const state = { fresh: false, applied: true, machine: new Machine() };
  const self = handshakeInfoOf({ ...ids, ...addresses }, state);
  const pongs = [];
  let tick = 0;
  const link = new IncomingLink(
    { send: (bytes) => decodeFrame(bytes).type === 'pong' && pongs.push(tick), close: assert.fail },
    {
      quotaBytes: 1,
      diskBytes: () => 1,
      wallMs: () => 1,
      introduce: () => self,
      ...Object.fromEntries(
        ['unhealthy', 'hello', 'traffic', 'received'].map((name) => [name, () => undefined]),
      ),
    },
  );
  const { frame, partialFrame } = link.handler();
  frame(encodeFrame({ type: 'hello', to: '3', self }));
  for (tick = 1; tick <= 50; tick++) {
    link.tick();
    for (const one of framesAt(tick)) {
      if (one === partOfFrame) partialFrame();
      else frame(encodeFrame(one));
    }
  }
  return pongs;
}

const data = { type: 'messages', messages: [] };
const partOfFrame = Symbol();

test('a link whose pings are stuck behind other data answers before the dialer gives up', () => {
  assert.deepEqual(
    pongTicks(() => [data]),
    [20, 40],
  );
});

test('a link whose pings arrive answers only those', () => {
  const framesAt = (tick) => (tick % 11 === 0 ? [data, { type: 'ping' }] : [data]);
  assert.deepEqual(pongTicks(framesAt), [11, 22, 33, 44]);
});

test('a link stays open and answers while one large frame keeps arriving', () => {
  assert.deepEqual(
    pongTicks(() => [partOfFrame]),
    [20, 40],
  );
});
