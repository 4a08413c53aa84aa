import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveConfig, resolveGatewayConfig } from '../config/config.ts';
import { checkGateway, checkMember } from './check.ts';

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
