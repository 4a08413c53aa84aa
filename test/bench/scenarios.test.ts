import assert from 'node:assert/strict';
import test from 'node:test';
import { parseOptions } from './options.ts';
import { describe, planScenarios } from './scenarios.ts';

test('each part has its scenarios', () => {
  const plan = (...args: string[]) =>
    planScenarios(parseOptions(['--members', '1', ...args])).map(describe);
  assert.deepEqual(plan('--only', 'put'), ['put 1 client', 'put 100 clients', 'put 500 clients']);
  assert.deepEqual(plan('--only', 'large,tls', '--clients', '10'), [
    'put 10 clients, 16 KiB',
    'get 10 clients, 16 KiB',
    'put 10 clients, TLS',
    'get 10 clients, TLS',
  ]);
  assert.deepEqual(plan('--only', 'locks,network'), [
    'lock 1 worker',
    'lock 100 workers',
    'lock 1 worker, 1 ms round trip',
  ]);
  assert.deepEqual(plan('--only', 'get,few-locks', '--clients', '1,10'), [
    'get 1 client',
    'get 10 clients',
    'lock 20 times a second',
  ]);
});

test('a gateway is measured only if --system names it', () => {
  assert.deepEqual(parseOptions([]).systems, ['etcd', 'lockstep']);
  assert.deepEqual(parseOptions(['--system', 'etcd,gateway']).systems, ['etcd', 'gateway']);
  assert.throws(() => parseOptions(['--system', 'etcd,gate']), /invalid --system "gate"/);
});

test('an invalid part is refused with the valid ones', () => {
  assert.throws(
    () => parseOptions(['--only', 'put,puts']),
    /invalid --only "puts"; valid values are put, get/,
  );
});
