import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { resolveConfig, resolveGatewayConfig } from '../config/config.ts';
import { checkGateway, checkMember } from './preflight.ts';

test('the check fails if the metrics port is the client port or the peer port', async () => {
  const dataDir = 'no-such-directory';
  for (const metricsListen of ['127.0.0.1:2379', '127.0.0.1:2380', 'localhost:2379'])
    await assert.rejects(checkMember(resolveConfig({ dataDir, metricsListen })), /its own port/);
  const gateway = resolveGatewayConfig({
    upstream: '127.0.0.1:1',
    metricsListen: '127.0.0.1:2379',
  });
  await assert.rejects(checkGateway(gateway), /its own port/);
  await checkMember(resolveConfig({ dataDir, metricsListen: '0.0.0.0:2381' }));
  await checkMember(
    resolveConfig({ dataDir, listen: '127.0.0.1:0', metricsListen: '127.0.0.1:0' }),
  );
});

test('the check fails for a member that has given way to another cluster', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-check-'));
  t.after(() => rmSync(dataDir, { recursive: true }));
  await checkMember(resolveConfig({ dataDir }));
  writeFileSync(join(dataDir, 'gave-way.txt'), 'a would begin a second store\n');
  await assert.rejects(checkMember(resolveConfig({ dataDir })), /second store.*gave-way\.txt/);
});
