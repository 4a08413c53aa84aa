import assert from 'node:assert/strict';
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { lookupOptionFor, rememberAddress } from '../src/transport/known-addresses-node.ts';

test('a lookup that takes too long is bypassed, and its answer serves the next connection', async (t) => {
  const answers = [];
  const slow = t.mock.method(dns, 'lookup', (_host, _options, done) => answers.push(done));
  syncBuiltinESMExports();
  t.after(() => {
    slow.mock.restore();
    syncBuiltinESMExports();
  });
  const host = 'moved.invalid';
  const resolve = () =>
    new Promise((done) => lookupOptionFor(host).lookup(host, {}, (_, address) => done(address)));
  rememberAddress({ host, address: '10.0.0.1' });
  assert.equal(await resolve(), '10.0.0.1');
  answers[0](null, [{ address: '10.0.0.2', family: 4 }]);
  await new Promise(setImmediate);
  assert.equal(await resolve(), '10.0.0.2');
});
