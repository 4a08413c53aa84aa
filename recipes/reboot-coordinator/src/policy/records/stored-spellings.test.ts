import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readHostOf, readManualReboot } from './record-validators.ts';
import { hostJson, manualRebootJson } from './stored-spellings.ts';

const host = { id: 'a', group: 'web', via: 'agent', state: 'draining', since: 1 };

test('a host is read with the names of the code, and written back byte for byte', () => {
  const json = JSON.stringify({
    ...host,
    labels: { grant: 'x', slot: 'y' },
    grant: {
      id: '7',
      at: 1,
      startBy: 2,
      wasRed: true,
      needsVerdict: true,
      drained: { at: 3, isRed: true },
      wait: { what: 'nginx', until: 4, isRed: false },
      verdict: { at: 5 },
    },
    unfit: 'HTTP 500',
    unfitSince: 6,
    unfitCause: 'balancer',
    provenIn: 'session',
    unknownNeed: { since: 7, why: 'exit 1' },
    trying: { version: 'v2', forMs: 8, redSince: 9 },
    lastRun: { id: 'run', grant: '6' },
  });
  const record = readHostOf('a', json);
  assert.deepEqual(record, {
    ...host,
    labels: { grant: 'x', slot: 'y' },
    slot: {
      id: '7',
      at: 1,
      startBy: 2,
      wasUnhealthy: true,
      needsRecheck: true,
      drained: { at: 3, isUnhealthy: true },
      wait: { what: 'nginx', until: 4, isUnhealthy: false },
      recheck: { at: 5 },
    },
    whyUnhealthy: 'HTTP 500',
    unhealthySince: 6,
    unhealthyCause: 'balancer',
    healthyIn: 'session',
    patchIssue: { since: 7, why: 'exit 1' },
    canaryPeriod: { version: 'v2', forMs: 8, unhealthySince: 9 },
    lastRun: { id: 'run', slotId: '6' },
  });
  assert.equal(hostJson(record), json);
});

test('unknown fields are kept but not interpreted, even if the code has a field of that name', () => {
  const json = JSON.stringify({ ...host, slot: 5, whyUnhealthy: [], constructor: 'x' });
  const record = readHostOf('a', json);
  assert.deepEqual([record.slot, record.whyUnhealthy], [undefined, undefined]);
  assert.equal(hostJson(record), json);
});

test('a reboot request is read with the names of the code, and written back byte for byte', () => {
  const json = '{"by":"ann","reason":"","at":1,"isForRedHost":true}';
  const request = readManualReboot(json);
  assert.equal(request.isForUnhealthyHost, true);
  assert.equal(manualRebootJson(request), json);
});
