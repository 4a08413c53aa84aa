import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Auth, Client, DeniedError, InvalidError } from '@lockstep/client';
import { type HostState, type HostStatus, Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { type Running, startLockstep } from '../../../test/support/command.ts';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';
import { present } from '../../../test/support/versions.ts';
import { stateDirDefault } from '../../src/reboots/agent/agent-options.ts';

const steps = [
  'granted',
  'draining',
  'rebooting',
  'verifying',
  'done',
  'ordered',
  'granted',
  'draining',
  'released',
  'ordered',
  'granted',
  'draining',
  'rebooting',
  'verifying',
  'failed',
  'done',
  'ordered',
  'granted',
  'draining',
  'given back',
  'id in use twice',
];

describe('the role for the agent of one host', () => {
  const member = new MemberWithCli();
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-agent-role-'));
  const path = (name: string): string => join(directory, name);
  const over = new AbortController();
  const auth = { name: 'root', password: 'secret' };
  let root: Client;
  let operator: Operator;
  let coordinating: Promise<void>;

  before(async () => {
    const endpoints = member.env.LOCKSTEP_ENDPOINTS ?? '';
    root = new Client({ endpoints, auth });
    operator = new Operator(root, { by: 'tester' });
    for (const group of ['web', 'db']) {
      await operator.setGroup(group, { limit: { count: 1 }, soakMs: 0 });
    }
    await operator.setGroup('web', { checks: ['key:apps/{id}'] });
    await root.put('apps/a', 'up');
    const permissions = new Auth(root);
    for (const user of ['root', 'a']) await permissions.addUser(user, 'secret');
    await permissions.grantRole('root', 'root');
    await permissions.enable();
    coordinating = new present.rebootCoordinator.Coordinator(root).run(over.signal);
  });
  after(async () => {
    over.abort();
    await coordinating;
    await root.close();
    rmSync(directory, { recursive: true, force: true });
  });

  async function agentRole(...args: string[]): Promise<string> {
    const env = { ...member.env, LOCKSTEP_USER: 'root:secret' };
    const { exitCode, stdout, stderr } = await startLockstep(['reboot', 'agent-role', ...args], {
      env,
    }).done;
    assert.equal(exitCode, 0, stderr);
    return stdout.toString();
  }

  /**
   * Starts the agent of the host a. Its commands are in files, so that they can change while it
   * runs.
   */
  function start(...more: string[]): Running {
    return startLockstep(
      [
        ...['reboot', 'agent', '--group', 'web', '--id', 'a', '--state-dir', path('state')],
        ...['--boot-id-file', path('boot'), '--source', `file:${path('needed')}`],
        ...['--poll', '50ms', '--ttl', '5s', '--verify-within', '50ms'],
        ...['--drain', `. ${path('drain')}`, '--undrain', `echo >> ${path('undrained')}`],
        ...['--reboot-command', 'true', ...more],
      ],
      { env: { ...member.env, PATH: process.env.PATH ?? '', LOCKSTEP_USER: 'a:secret' } },
    );
  }

  async function stopped(agent: Running): Promise<void> {
    agent.stop('SIGTERM');
    const { exitCode, stderr } = await agent.done;
    assert.equal(exitCode, 0, stderr);
  }

  async function until(is: (host: HostStatus) => boolean): Promise<HostStatus> {
    for await (const { hosts } of operator.observe({ signal: over.signal, atLeastMs: 20 })) {
      const host = hosts.find(({ id }) => id === 'a');
      if (host !== undefined && is(host)) return host;
    }
    throw new Error('the status ends only with an error');
  }

  async function inState(expected: HostState): Promise<void> {
    await until(({ state }) => state === expected);
  }

  /** Retries a request that is rejected because the agent has just written the record. */
  async function requestReboot(reason: string): Promise<void> {
    for (;;) {
      try {
        return await operator.now('a', reason);
      } catch (error) {
        if (!(error instanceof InvalidError)) throw error;
      }
    }
  }

  async function kinds(): Promise<string[]> {
    return (await operator.history({ host: 'a', limit: 1000 })).map(({ kind }) => kind);
  }

  /** Stops the agent when it reboots the host, and starts it in a new boot. */
  async function rebooted(agent: Running, boot: string): Promise<Running> {
    await inState('rebooting');
    await stopped(agent);
    rmSync(path('needed'), { force: true });
    writeFileSync(path('boot'), boot);
    return start('--no-coordinate');
  }

  test('suffices for whole reboots, failures, releases, refusals and a dry run', async () => {
    writeFileSync(path('boot'), 'boot-1');
    writeFileSync(path('drain'), 'true');
    const refused = start('--no-coordinate');
    await refused.seen('created by "lockstep reboot agent-role a --group web"; retrying');
    await stopped(refused);
    assert.match(await agentRole('a', '--group', 'web'), /user grant-role a reboot-agent-a\n$/);
    await new Auth(root).grantRole('a', 'reboot-agent-a');

    const dryRun = await start('--dry-run').done;
    assert.match(dryRun.stdout.toString(), /checks +passing\nslot .*would get a slot immediately/);

    let agent = start('--no-coordinate');
    await inState('idle');
    writeFileSync(path('needed'), '');
    agent = await rebooted(agent, 'boot-2');
    await inState('done');

    // An operator releases the slot while the host drains.
    writeFileSync(path('drain'), `until [ -e ${path('drained')} ]; do sleep 0.02; done`);
    await requestReboot('a try');
    await inState('draining');
    await operator.release('a', 'a try');
    writeFileSync(path('drained'), '');
    await until(({ isDrained }) => isDrained === undefined);

    await root.delete('apps/a');
    await until(({ unfit }) => unfit !== undefined);
    await requestReboot('a new kernel');
    agent = await rebooted(agent, 'boot-3');
    await inState('failed');
    await root.put('apps/a', 'up');
    await inState('done');

    writeFileSync(path('drain'), 'false');
    await operator.resume({ group: 'web' });
    // Without this, the host would wait for 5 minutes after its failure.
    const key = new FleetKeys().host('a');
    await root.modify(key, (kv) => {
      const { failure: _, ...record } = JSON.parse(kv?.value ?? '');
      return JSON.stringify(record);
    });
    // Otherwise the agent may see the request before the change.
    await until(({ failure }) => failure === undefined);
    await requestReboot('it cannot be drained');
    // The agent releases the slot, and the request remains.
    await until(({ state, request }) => state === 'waiting' && request?.gaveBack !== undefined);
    await stopped(agent);

    const other = await start('--no-coordinate', '--state-dir', path('other')).done;
    assert.match(other.stderr, /ID a belongs to another machine/);
    // A dry run finds the service's directory automatically.
    cpSync(path('state'), path('host/var/lib/lockstep-reboot-agent'), { recursive: true });
    const beside = await start('--dry-run', '--root', path('host'), '--state-dir', stateDirDefault)
      .done;
    assert.equal(beside.exitCode, 0, beside.stderr);
    assert.equal((await kinds()).join(' '), steps.join(' '));
  });

  test('does not suffice to write the records of other hosts, or to coordinate', async () => {
    const keys = new FleetKeys();
    const client = new Client({
      endpoints: member.env.LOCKSTEP_ENDPOINTS ?? '',
      auth: { name: 'a', password: 'secret' },
    });
    const others = [
      keys.host('b'),
      keys.host('ab'),
      keys.alive('b'),
      keys.now('b'),
      keys.guard,
      keys.group('web'),
      keys.fleet,
      keys.fleetPause,
      keys.halt('web'),
      keys.pace('db'),
      keys.failure('db', '1'),
    ];
    for (const key of others) await assert.rejects(client.put(key, ''), DeniedError, key);
    await client.close();
    const agent = start();
    await agent.seen('user does not have permission to grant slots');
    await agent.seen('"lockstep reboot serve --no-fleetlock"');
    writeFileSync(path('drain'), 'true');
    await stopped(agent);
  });

  test('is repaired, and follows the host to another group', async () => {
    const permissions = new Auth(root);
    const role = 'reboot-agent-a';
    const before = await permissions.permissionsOf(role);
    await permissions.revokePermission(role, new FleetKeys().host('a'));
    await permissions.grantPermission(role, 'readwrite', { prefix: 'reboot' });
    await permissions.grantPermission(role, 'read', Uint8Array.of(0xff));
    await agentRole('a');
    assert.deepEqual(await permissions.permissionsOf(role), before);
    const text = await agentRole('a', '--group', 'db');
    assert.match(text, /still registered in group web/);
    const agent = start('--no-coordinate', '--group', 'db');
    await until(({ group }) => group === 'db');
    await stopped(agent);
    await agentRole('a');
    const written = (await permissions.permissionsOf(role)).map(({ key }) => key);
    assert.deepEqual(
      written.filter((key) => String(key).includes('web')),
      [],
    );
    assert.ok(written.includes(new FleetKeys().pace('db')));
  });
});
