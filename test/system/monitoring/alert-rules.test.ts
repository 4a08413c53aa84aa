import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { noPrometheus } from '../release/prometheus.ts';

test('the alert rules fire for values beyond their limits', { skip: noPrometheus }, () => {
  const files = ['alerts.yaml', 'alerts-over-days.yaml', 'alerts-jobs.yaml'].map((name) =>
    fileURLToPath(new URL(name, import.meta.url)),
  );
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', ...files], {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stdout + stderr);
});
