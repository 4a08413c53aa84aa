import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { Host } from './upgraded-host.ts';

interface Message {
  readonly id: string;
  readonly kind: string;
}

/** A host in a group of its own, whose outages are followed through the fleet's webhook. */
export interface AlertingHost {
  readonly host: Host;
  /** Requires that an outage around `change` raises one alert, which only its repair resolves. */
  keepAlertOpen(change: () => Promise<void>): Promise<void>;
}

export async function startAlertingHost(
  t: TestContext,
  endpoints: readonly string[],
  command: string,
): Promise<AlertingHost> {
  // By ID, because a message may be delivered twice.
  const messages = new Map<string, Message>();
  const receiver = createServer(async (request, response) => {
    const message = (await json(request)) as Message;
    messages.set(message.id, message);
    response.end();
  });
  await once(receiver.listen({ host: '127.0.0.1', port: 0, signal: t.signal }), 'listening');
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const options = { command, variables: { LOCKSTEP_ENDPOINTS: endpoints.join() } };
  for (const args of [
    ['fleet', 'set', '--notify', url, '--notify-on', 'incidents'],
    ['groups', 'set', 'db', '--limit', '1', '--soak', '1s'],
  ]) {
    const { code, stderr } = await lockstep(['reboot', ...args], options);
    assert.equal(code, 0, stderr);
  }

  const broken = join(temporaryDirectory(), 'broken');
  const flags = [
    '--group',
    'db',
    '--check',
    `command:test ! -e ${broken}`,
    '--verify-within',
    '3s',
  ];
  const host = new Host('db-1', endpoints, '/dev/null', command, flags);
  const received = () => [...messages.values()];
  const wait = { withinMs: 120_000, describe: () => JSON.stringify(received(), undefined, 2) };
  return {
    host,
    async keepAlertOpen(change) {
      messages.clear();
      await host.runInSlot(`touch ${broken}`, 122);
      const alert = await until('the failure raises an alert', () => received()[0], wait);
      assert.equal(alert.kind, 'failed');

      await change();
      assert.deepEqual(received(), [alert]);

      await host.runInSlot(`rm ${broken}`, 0);
      const { kind, id } = await until('the repair resolves it', () => received()[1], wait);
      assert.deepEqual([kind, id], ['resolved', `${alert.id}/resolved`]);
    },
  };
}
