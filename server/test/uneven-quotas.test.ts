import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, Maintenance } from '@lockstep/client';
import { type StartOptions, startMember } from '@lockstep/server';
import { freePorts } from '../../test/support/ports.ts';

test('history stays within the quota of the smallest member', { timeout: 60_000 }, async (t) => {
  const quotaBytes = 1024 * 1024;
  const root = mkdtempSync(join(tmpdir(), 'lockstep-quotas-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const start = (at: number, options: StartOptions) =>
    startMember({
      name: `m${at}`,
      initialCluster: addresses.map((address, index) => `m${index}=${address}`),
      dataDir: join(root, `m${at}`),
      walSegmentBytes: 1024 * 1024,
      listen: '127.0.0.1:0',
      peerListen: addresses[at],
      ...options,
    });
  await using large = await start(0, {});
  await using small = await start(1, { quotaBytes, electionMs: 600_000 });
  const options = { learnEndpoints: false, callTimeoutMs: 30_000 };
  await using writer = new Client({ ...options, endpoints: large.clientAddress });
  await using client = new Client({ ...options, endpoints: small.clientAddress });

  for (let count = 0; count < 40; count++) await writer.put('one', 'x'.repeat(50_000));
  await client.get('one');
  const status = () => new Maintenance(client).status();
  while ((await status()).stateBytes >= quotaBytes) t.signal.throwIfAborted();
  await client.put('two', 'fits');
  assert.equal((await writer.get('two'))?.value, 'fits');
});
