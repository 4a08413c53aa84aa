import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dialBrowser } from './transport-browser.ts';

test('only a connection that never opened points to --allow-origin', (t) => {
  const sockets = [];
  const original = Object.getOwnPropertyDescriptor(globalThis, 'WebSocket');
  const value = class {
    constructor() {
      sockets.push(this);
    }
  };
  Object.defineProperty(globalThis, 'WebSocket', { value, configurable: true });
  t.after(() => {
    if (original === undefined) Reflect.deleteProperty(globalThis, 'WebSocket');
    else Object.defineProperty(globalThis, 'WebSocket', original);
  });
  const reasons = [];
  const handler = { opened() {}, frame() {}, closed: ({ reason }) => reasons.push(reason) };
  dialBrowser('ws://a.test', handler);
  dialBrowser('ws://a.test', handler);
  sockets[1].onopen();
  for (const socket of sockets) socket.onclose({ code: 1006, reason: '' });
  assert.match(reasons[0], /--allow-origin/);
  assert.equal(reasons[1], 'the connection was closed (code 1006)');
});
