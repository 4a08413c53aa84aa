import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Client, op } from '@lockstep/client';
import { http, lockstep, Program, until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';

describe('the port of "lockstep reboot serve"', () => {
  let member: MemberProcess;

  async function declare(group, more = {}) {
    const policy = JSON.stringify({ limit: { count: 1 }, ...more });
    const words = ['put', `reboot/groups/${group}`, policy, '--endpoints', member.address];
    assert.equal((await lockstep(words)).code, 0);
  }

  /** Resolves once the server has read the fleet. */
  async function serve(t, host, ...words) {
    const where = ['--listen', `${host}:0`, '--endpoints', member.address];
    const program = new Program(['reboot', 'serve', ...where, ...words]);
    t.after(() => program.kill('SIGKILL'));
    const [, port] = await program.said(/ at http:\/\/[\d.]+:(\d+)/);
    const address = `127.0.0.1:${port}`;
    await until('it is healthy', async () => (await http(address, '/healthz')).status === 200);
    return { program, address };
  }

  async function requestSlot(address, id, group = 'vault') {
    const response = await fetch(`http://${address}/v1/pre-reboot`, {
      method: 'POST',
      headers: { 'fleet-lock-protocol': 'true' },
      body: JSON.stringify({ client_params: { id, group } }),
    });
    return { status: response.status, ...(response.ok ? {} : await response.json()) };
  }

  async function stderrOf({ program, address }) {
    await requestSlot(address, 'a-round-trip');
    program.kill('SIGTERM');
    await program.ended();
    return program.stderr;
  }

  before(async () => {
    member = new MemberProcess((await planMembers(1))[0]);
    member.start();
    await member.ready();
    await declare('vault', { tokenSha256: 'a'.repeat(64) });
  });
  after(() => member.kill());

  test('causes no warning while every group has a token', async (t) => {
    assert.doesNotMatch(await stderrOf(await serve(t, '0.0.0.0')), /anyone/);
  });

  test('causes a warning that names the groups without a token, unless it is on loopback', async (t) => {
    await declare('web');
    const { program } = await serve(t, '0.0.0.0');
    await until('it has warned', () => program.stderr.includes('anyone who can reach'));
    assert.match(program.stderr, /through FleetLock: web\. .*--no-fleetlock/);
    assert.doesNotMatch(await stderrOf(await serve(t, '127.0.0.1')), /anyone/);
  });

  test('in a group with agents, rejects only clients that have never asked', async (t) => {
    await declare('mixed', { limit: { count: 2 } });
    const { address } = await serve(t, '127.0.0.1');
    assert.equal((await requestSlot(address, 'zincati', 'mixed')).status, 200);
    const agent = JSON.stringify({
      id: 'a',
      group: 'mixed',
      via: 'agent',
      state: 'idle',
      since: 1,
    });
    await lockstep(['put', 'reboot/hosts/a', agent, '--endpoints', member.address]);
    await until('it sees the agent', async () =>
      /group="mixed".*"idle".* 1/.test((await http(address, '/metrics')).body),
    );
    const { status, value } = await requestSlot(address, 'stranger', 'mixed');
    assert.deepEqual([status, /has agents, so it requires a token/.test(value)], [401, true]);
    assert.equal((await requestSlot(address, 'zincati', 'mixed')).status, 200);
  });

  test('a client may alternate between groups with agents, but not come from an open one', async (t) => {
    for (const group of ['one', 'two', 'open'])
      await declare(group, { limit: { count: 2 }, bootsMax: 50 });
    const { address } = await serve(t, '127.0.0.1');
    const useSlot = async (group) => {
      const { status } = await requestSlot(address, 'backup', group);
      const body = JSON.stringify({ client_params: { id: 'backup', group } });
      const headers = { 'fleet-lock-protocol': 'true' };
      await fetch(`http://${address}/v1/steady-state`, { method: 'POST', headers, body });
      return status;
    };
    assert.equal(await useSlot('one'), 200);
    for (const group of ['one', 'two']) {
      const agent = JSON.stringify({ id: group, group, via: 'agent', state: 'idle', since: 1 });
      await lockstep(['put', `reboot/hosts/${group}`, agent, '--endpoints', member.address]);
    }
    await until('it sees the agents', async () =>
      /group="two".*"idle".* 1/.test((await http(address, '/metrics')).body),
    );
    const statuses = [];
    for (const group of ['two', 'one', 'open', 'two', 'two']) statuses.push(await useSlot(group));
    assert.deepEqual(statuses, [200, 200, 200, 401, 401]);
  });

  test('with --no-fleetlock, serves metrics but no slots', async (t) => {
    const server = await serve(t, '0.0.0.0', '--no-fleetlock');
    const { status, value } = await requestSlot(server.address, 'stranger');
    assert.equal(status, 404);
    assert.match(value, /FleetLock is disabled/);
    assert.match((await http(server.address, '/metrics')).body, /group="web"/);
    assert.match(server.program.stdout, /serves metrics at http:\S+\/metrics/);
    assert.doesNotMatch(await stderrOf(server), /anyone/);
  });

  test('a request that arrives while a large fleet is being read waits for it', async (t) => {
    await using client = new Client({ endpoints: member.address });
    await declare('early');
    for (let batch = 0; batch < 50; batch++) {
      const ids = Array.from({ length: 100 }, (_, at) => `idle-${batch}-${at}`);
      const record = { group: 'vault', via: 'fleetlock', state: 'idle', since: 1 };
      const put = (id) => op.put(`reboot/hosts/${id}`, JSON.stringify({ id, ...record }));
      await client.txn({ success: ids.map(put) });
    }
    const where = ['--listen', '127.0.0.1:0', '--endpoints', member.address];
    const program = new Program(['reboot', 'serve', ...where]);
    t.after(() => program.kill('SIGKILL'));
    const [, address] = await program.said(/ at http:\/\/([\d.:]+)/);
    assert.deepEqual(await requestSlot(address, 'first', 'early'), { status: 200 });
  });
});
