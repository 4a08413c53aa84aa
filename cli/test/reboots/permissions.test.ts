import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { Auth, Client, pause } from '@lockstep/client';
import { Operator } from '@lockstep/reboot-coordinator';
import {
  holding,
  writeHost,
} from '../../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { startLockstep } from '../../../test/support/command.ts';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';

describe('reboots of a store that requires a login', () => {
  const member = new MemberWithCli();

  test('reboot serve and reboot agent continue when authentication is enabled and disabled', async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-rights-'));
    t.after(() => rmSync(directory, { recursive: true, force: true }));
    const operator = new Operator(member.client, { by: 'tester' });
    await operator.setGroup('web', { limit: { count: 1 } });
    /** The server prints only changes that it watches, and begins to watch at any time. */
    const setGroupsUntil = async (printed: Promise<void>, name = 'before'): Promise<void> => {
      const over = new AbortController();
      printed.finally(() => over.abort()).catch(() => {});
      while (!over.signal.aborted) {
        await operator.setGroup(name, { limit: { count: 1 } });
        await pause(member.client.clock, 100, over.signal);
      }
    };
    writeFileSync(join(directory, 'boot'), 'boot-1\n');
    const server = startLockstep(['reboot', 'serve', '--listen', '127.0.0.1:0'], member);
    const agent = startLockstep(
      [
        ...['reboot', 'agent', '--group', 'web', '--id', 'a', '--state-dir', directory],
        ...['--boot-id-file', join(directory, 'boot'), '--source', 'command:false'],
        ...['--poll', '100ms', '--ttl', '5s'],
      ],
      member,
    );
    await server.seen('serves FleetLock');
    await agent.seen('started on');
    await setGroupsUntil(server.said('group set'));
    const auth = new Auth(member.client);
    await auth.addUser('root', 'secret');
    await auth.grantRole('root', 'root');
    await auth.enable();
    await server.said('the store requires authentication');
    await agent.seen('the store requires authentication');
    const env = { ...member.env, LOCKSTEP_USER: 'root:secret' };
    await startLockstep(['auth', 'disable'], { env }).done;
    await setGroupsUntil(server.said('group set group after'), 'after');
    for (const running of [server, agent]) {
      running.stop('SIGTERM');
      assert.equal((await running.done).exitCode, 0);
    }
  });

  test('reboot serve waits for its user to get permissions, and then sends the rows since its start', async (t) => {
    const root = new Client({
      endpoints: member.env.LOCKSTEP_ENDPOINTS ?? '',
      auth: { name: 'root', password: 'secret' },
    });
    t.after(() => root.close());
    const auth = new Auth(root);
    await auth.enable();
    const operator = new Operator(root, { by: 'tester' });
    const hook = createServer((request, response) => {
      text(request).then((body) => hook.emit('body', JSON.parse(body)));
      response.end();
    }).listen(0, '127.0.0.1');
    await once(hook, 'listening');
    t.after(() => hook.close());
    const { port } = hook.address() as AddressInfo;
    const release = async (host: string): Promise<void> => {
      await writeHost(root, { id: host, group: 'web', ...holding(host, 'failed') });
      await operator.release(host, 'a try');
    };
    await release('before');
    // The server knows the time of the store only as exactly as a request is fast.
    await pause(root.clock, 500);
    const server = startLockstep(
      ['reboot', 'serve', '--listen', '127.0.0.1:0', '--notify', `http://127.0.0.1:${port}/`],
      { env: { ...member.env, LOCKSTEP_USER: 'ops:secret' } },
    );
    await server.said('authentication failed');
    await release('meanwhile');
    await auth.addUser('ops', 'secret');
    await server.said('permission denied');
    const sent = once(hook, 'body');
    await auth.grantRole('ops', 'root');
    const [{ kind, host }] = await sent;
    assert.deepEqual([kind, host], ['released', 'meanwhile']);
    server.stop('SIGTERM');
    const { exitCode, stderr } = await server.done;
    assert.equal(exitCode, 0);
    for (const once of ['authentication failed', 'permission denied']) {
      assert.equal(stderr.split(once).length, 2, stderr);
    }
    assert.doesNotMatch(stderr, /no response from the cluster/);
  });
});
