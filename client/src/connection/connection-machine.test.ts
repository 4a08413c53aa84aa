import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeFailures } from '../transport/connection-failures.ts';
import { ConnectionMachine, connectionSettings } from './connection-machine.ts';

const most = 0.999_999;

function machineOf(...endpoints: string[]): ConnectionMachine {
  return new ConnectionMachine(endpoints, connectionSettings());
}

/** Returns the delays before the next attempts, with maximum jitter, if each attempt fails. */
function failingWaits(machine: ConnectionMachine, attempts: number): number[] {
  return Array.from({ length: attempts }, () => {
    const { waitMs } = machine.nextAttempt(most);
    machine.failed({ reason: 'refused' });
    return waitMs;
  });
}

test('an undefined setting has its default', () => {
  const given = connectionSettings({ baseMs: undefined, capMs: 1 });
  assert.deepEqual(given, { ...connectionSettings(), capMs: 1 });
});

test('the first attempt has no delay, and endpoints are tried in order', () => {
  const machine = machineOf('a', 'b');
  assert.deepEqual(machine.nextAttempt(most), { endpoint: 'a', waitMs: 0 });
  machine.failed({ reason: 'refused' });
  assert.equal(machine.nextAttempt(most).endpoint, 'b');
  machine.failed({ reason: 'refused' });
  assert.equal(machine.nextAttempt(most).endpoint, 'a');
});

test('the maximum delay doubles with each round over all endpoints, up to the cap', () => {
  assert.deepEqual(failingWaits(machineOf('a'), 9), [0, 99, 199, 399, 799, 1599, 3199, 4999, 4999]);
  assert.deepEqual(failingWaits(machineOf('a', 'b'), 6), [0, 99, 99, 199, 199, 399]);
});

test('the delay has full jitter, starting from zero', () => {
  const machine = machineOf('a');
  machine.failed({ reason: 'refused' });
  assert.equal(machine.nextAttempt(0).waitMs, 0);
  assert.equal(machine.nextAttempt(0.5).waitMs, 50);
});

test('the failure count is reset only after a stable connection', () => {
  const machine = machineOf('a');
  failingWaits(machine, 4);
  machine.nextAttempt(0);
  machine.opened(0);
  machine.lost(100, { reason: 'reset' });
  assert.equal(machine.nextAttempt(most).waitMs, 1599);
  machine.opened(200);
  machine.lost(200 + connectionSettings().stableMs, { reason: 'reset' });
  assert.equal(machine.nextAttempt(most).waitMs, 99);
});

test('after a connection has worked, only the first attempt at another member has no delay', () => {
  const machine = machineOf('a', 'b', 'c');
  const waitAfter = (lastedMs) => {
    machine.opened(0);
    machine.lost(lastedMs, { reason: 'reset' });
    return machine.nextAttempt(most).waitMs;
  };
  machine.nextAttempt(0);
  assert.equal(waitAfter(1_000), 0);
  machine.failed({ reason: 'refused' });
  assert.equal(machine.nextAttempt(most).waitMs, 99);
  assert.equal(waitAfter(999), 99);
});

test('a connection is silent after 5 s without data', () => {
  const machine = machineOf('a');
  machine.opened(0);
  for (const now of [1_000, 2_000, 3_000]) assert.equal(machine.isSilent(now), false);
  machine.received(3_500);
  for (const now of [4_000, 5_000, 6_000, 7_000, 8_000]) assert.equal(machine.isSilent(now), false);
  assert.equal(machine.isSilent(8_500), true);
});

test('a connection is not silent just because the process was suspended', () => {
  const machine = machineOf('a');
  machine.opened(0);
  assert.equal(machine.isSilent(1_000), false);
  assert.equal(machine.isSilent(31_000), false);
  machine.received(31_000);
  for (const now of [32_000, 33_000, 34_000, 35_000]) assert.equal(machine.isSilent(now), false);
  assert.equal(machine.isSilent(36_000), true);
});

test('endpoints from the member list are tried after the configured ones, and the current endpoint is kept', () => {
  const machine = machineOf('a');
  machine.nextAttempt(0);
  machine.opened(0);
  machine.setMembers(['b', 'a', 'c']);
  assert.deepEqual(machine.endpoints, ['a', 'b', 'c']);
  machine.lost(9_999, { reason: 'reset' });
  assert.equal(machine.nextAttempt(0).endpoint, 'b');
  machine.setMembers(['d']);
  assert.deepEqual(machine.endpoints, ['a', 'd', 'b']);
  assert.equal(machine.endpoint, 'b');
});

test('describeFailures() returns the last error of each endpoint', () => {
  const machine = machineOf('a', 'b');
  for (const reason of ['refused', 'late', 'reset']) {
    machine.nextAttempt(0);
    machine.failed({ reason });
  }
  assert.equal(describeFailures(machine.failures()), 'a: reset; b: late');
});
