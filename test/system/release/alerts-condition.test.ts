/** The condition `alerts:` asks Debian's Prometheus. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseCondition, runCheck } from '@lockstep/reboot-coordinator/internal/node';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';
import { noPrometheus, Prometheus } from './prometheus.ts';

test('a Prometheus restart does not make a condition pass', {
  skip: noPrometheus,
}, async (t) => {
  const rules = [
    { alert: 'CephDegraded', expr: 'vector(1)', for: '8s' },
    { alert: 'Quiet', expr: 'vector(1) > 1' },
    { alert: 'Broken', expr: 'label_replace(vector(1), "a", "", "a", "(")' },
  ];
  const file = join(temporaryDirectory(), 'rules.yml');
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'all', rules }] }));
  const prometheus = await Prometheus.start({}, file);
  t.after(() => prometheus.kill());
  const becomes = async (names: string, expected: RegExp) => {
    const check = parseCondition(`alerts:http://${prometheus.address}?only=${names}`);
    const result = await until(`only=${names} gives ${expected}`, async () => {
      const found = await runCheck(check, { env: {}, timeoutMs: 60_000, signal: t.signal });
      return (found.isHealthy || expected.test(found.why)) && found;
    });
    assert.equal(result.isHealthy, false, `only=${names} passed before ${expected}`);
  };
  await becomes('Quiet', /has just started/);
  await becomes('Missing', /leaves no alerting rule/);
  await becomes('Broken', /the evaluation fails: Broken/);
  await becomes('Ceph.+', /firing: CephDegraded/);
  await prometheus.stop();
  await prometheus.run();
  await becomes('Ceph.+', /pending since the server has started: CephDegraded/);
  await becomes('Ceph.+', /firing: CephDegraded/);
});
