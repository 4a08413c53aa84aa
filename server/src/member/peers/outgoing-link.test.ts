import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerLinkHandler, PeerNetwork } from '../../io-interfaces.ts';
import type { HandshakeInfo } from './frame.ts';
import { Peer } from './outgoing-link.ts';

test('the problem of a peer is the error of its last dial', () => {
  const dials: PeerLinkHandler[] = [];
  const network: PeerNetwork = {
    accept: () => {},
    dial: (address, handler) => {
      dials.push(handler);
      return { address, send: () => {}, queuedBytes: () => 0, close: () => {} };
    },
  };
  const peer = new Peer('b', network, {
    monotonicMs: () => 0,
    addresses: () => ['b:1'],
    source: () => undefined,
    introduce: (): HandshakeInfo => assert.fail(),
    requestTotals: () => undefined,
    welcomed: () => undefined,
    refused: () => {},
    up: () => {},
    down: () => {},
    dialFailed: () => {},
    unreachable: () => {},
    answer: () => {},
    drained: () => {},
  });
  for (const reason of ['closed by the other member', 'its certificate has expired']) {
    while (dials.length === 0) peer.tick();
    dials.pop()?.closed(reason);
    assert.equal(peer.problem, reason);
  }
});
