import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NginxConfirmations } from './nginx-confirmations.ts';
import { formatReport, parseReport } from './nginx-report.ts';

/** Each step says whether the poller's host is in the fleet, and whether the poller is running. */
async function whyNotDrainedAfter(steps, host = 'abc') {
  let now = 0;
  const nginx = new NginxConfirmations({ now: () => now });
  const report = parseReport(formatReport({ id: '1', applied: 'up', host }));
  for (const step of steps) {
    now += 100_000;
    if (step.includes('polls')) nginx.record({ ...report, from: '10.0.0.1' }, 'serving');
    await nginx.retireRemoved(async (id) => id === 'abc' && step.includes('joined'));
  }
  return nginx.whyNotDrained() ?? 'drained';
}

for (const [what, steps, expected, host] of [
  ['stops and is then removed', ['joined, polls', 'joined', 'removed'], /^drained$/],
  ['is removed and then stops', ['joined, polls', 'removed, polls', 'removed'], /^drained$/],
  ['is removed but keeps polling', ['joined, polls', 'removed, polls'], /has not confirmed/],
  ['only stops', ['joined, polls', 'joined'], /lockstep reboot decommission abc$/],
  ['stops, and never was in the fleet', ['polls', ''], /restart this agent$/],
  ['stops, and is too old to name itself', ['joined, polls', 'removed'], /restart this agent$/, ''],
]) {
  test(`an nginx host that ${what} ${expected.test('drained') ? 'no longer holds' : 'holds'} up a drain`, async () => {
    assert.match(await whyNotDrainedAfter(steps, host), expected);
  });
}
