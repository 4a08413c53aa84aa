/** The audit log and the rule for empty leases, on every API of a real member and its gateway. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Auth as AuthClient, Client } from '@lockstep/client';
import { WebSocket } from 'ws';
import { requestLocalBackup } from '../../../server/src/backup/local-backup.ts';
import { Auth, Lease } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { GrpcClient } from '../../support/etcd/grpc-client.ts';
import { gatewaysTo } from '../../support/gateways/gateways.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { planMembers } from '../../support/processes/real-cluster.ts';
import { Server } from '../../support/processes/server.ts';

const password = 'secret-password';
type Line = Record<string, unknown>;

/** What a test does through one API. Each function resolves with whether it was allowed. */
interface Api {
  addRole(role: string): Promise<boolean>;
  revoke(id: string): Promise<boolean>;
}

/** Logs in. Resolves with undefined if the login fails. */
type Connect = (address: string, name: string, password: string) => Promise<Api | undefined>;

const cleanups: (() => unknown)[] = [];

function post(address: string, path: string, body: object, authorization = ''): Promise<Response> {
  const headers = authorization === '' ? {} : { authorization };
  return fetch(`http://${address}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
}

function basic(name: string, secret: string): string {
  return `Basic ${btoa(`${name}:${secret}`)}`;
}

function overV1(address: string, authorization: string): Api {
  return {
    addRole: async (role) => (await post(address, '/v1/auth.roleAdd', { role }, authorization)).ok,
    revoke: async (id) => (await post(address, '/v1/lease.revoke', { id }, authorization)).ok,
  };
}

async function openSocket(address: string, headers: Record<string, string>) {
  const socket = new WebSocket(`ws://${address}/v1/ws`, { headers });
  cleanups.push(() => socket.terminate());
  const isOpen = await new Promise((resolve) => {
    socket.on('open', () => resolve(true)).on('error', () => resolve(false));
  });
  const call = (method: string, params: object): Promise<boolean> =>
    new Promise((resolve) => {
      socket.removeAllListeners('message').on('message', (data) => {
        const frame = JSON.parse(String(data));
        if (frame.id === 1) resolve('result' in frame);
      });
      socket.send(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }));
    });
  const api: Api = {
    addRole: (role) => call('auth.roleAdd', { role }),
    revoke: (id) => call('lease.revoke', { id }),
  };
  return { isOpen, call, api };
}

const apis: Readonly<Record<string, Connect>> = {
  '/v1 with a token': async (address, name, password) => {
    const response = await post(address, '/v1/auth.login', { name, password });
    return response.ok ? overV1(address, `Bearer ${(await response.json()).token}`) : undefined;
  },
  '/v1 with Basic': async (address, name, password) => {
    const { ok } = await post(address, '/v1/lease.list', {}, basic(name, password));
    return ok ? overV1(address, basic(name, password)) : undefined;
  },
  'WebSocket with a login': async (address, name, password) => {
    const { call, api } = await openSocket(address, {});
    return (await call('auth.login', { name, password })) ? api : undefined;
  },
  'WebSocket with Basic': async (address, name, password) => {
    const { isOpen, api } = await openSocket(address, { authorization: basic(name, password) });
    return isOpen ? api : undefined;
  },
  '/v3': async (address, name, password) => {
    const response = await post(address, '/v3/auth/authenticate', { name, password });
    if (!response.ok) return undefined;
    const { token } = await response.json();
    return {
      addRole: async (name) => (await post(address, '/v3/auth/role/add', { name }, token)).ok,
      revoke: async (ID) => (await post(address, '/v3/lease/revoke', { ID }, token)).ok,
    };
  },
  gRPC: async (address, name, password) => {
    const grpc = new GrpcClient(address);
    cleanups.push(() => grpc.close());
    const { token } =
      (await grpc.call(Auth.method.authenticate, { name, password })).answers[0] ?? {};
    if (token === undefined) return undefined;
    return {
      addRole: async (name) =>
        (await grpc.call(Auth.method.roleAdd, { name }, { token })).code === 0,
      revoke: async (ID) =>
        (await grpc.call(Lease.method.leaseRevoke, { ID }, { token })).code === 0,
    };
  },
};

function linesOf({ program }: Server, event: string): Line[] {
  return program.stdout
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line))
    .filter((line) => line.event === event)
    .map(({ time, level, member, event, msg, ...fields }) => fields);
}

function logged(server: Server, event: string, matches: (line: Line) => boolean): Promise<Line> {
  const { describe } = server;
  return until(`${event} is logged`, () => linesOf(server, event).find(matches), { describe });
}

describe('a member with a root password, and its gateway', () => {
  const byRoot = { user: 'root', address: '127.0.0.1', outcome: 'ok' };
  const dataDir = join(temporaryDirectory(), 'data');
  const servers: Record<string, Server> = {};
  let root: Client;

  before(async () => {
    const [{ clientAddress: address }] = await planMembers(1);
    const args = ['serve', '--data-dir', dataDir, '--listen', address];
    const variables = { ETCD_ROOT_PASSWORD: password };
    servers.member = new Server({ name: 'member', address, args, variables });
    cleanups.push(() => servers.member.kill());
    await servers.member.run();
    await servers.member.program.said(/"event":"ready"/);
    root = new Client({ endpoints: address, auth: { name: 'root', password } });
    cleanups.push(() => root.close());
    await new AuthClient(root).addUser('ada', password);
    const owner = { after: (run: () => Promise<void>) => void cleanups.push(run) };
    [servers.gateway] = (await gatewaysTo(owner, [`http://${address}`], 1)).gateways;
  });
  after(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  });

  for (const kind of ['member', 'gateway']) {
    for (const [name, connect] of Object.entries(apis)) {
      test(`the ${kind} logs a change over ${name}`, async () => {
        const role = `${kind} ${name}`;
        const api = await connect(servers[kind].address, 'root', password);
        assert.equal(await api?.addRole(role), true);
        const line = await logged(servers[kind], 'audit', (one) => one.role === role);
        assert.deepEqual(line, { action: 'auth.roleAdd', ...byRoot, role });
      });

      test(`the ${kind} protects an empty lease over ${name}`, async () => {
        const ada = await connect(servers[kind].address, 'ada', password);
        const { id } = await root.leases.grant({ ttl: 600 });
        assert.equal(await ada?.revoke(id), false);
        const granted = await post(
          servers[kind].address,
          '/v1/lease.grant',
          { ttl: 600 },
          basic('ada', password),
        );
        assert.equal(await ada?.revoke((await granted.json()).id), true);
        assert.equal((await root.leases.timeToLive(id))?.grantedTtl, 600);
      });
    }

    test(`the ${kind} logs permissions, passwords, erasures, compactions, members and backups`, async () => {
      const server = servers[kind];
      const run = async (line: string): Promise<string> => {
        const login = ['--endpoints', server.address, '--user', `root:${password}`];
        const program = await lockstep([...line.split(' '), ...login], { input: 'secret-new' });
        assert.equal(program.code, 0, program.stderr);
        return program.stdout;
      };
      await run(`role add ${kind}`);
      await logged(server, 'audit', ({ role }) => role === kind);
      const before = linesOf(server, 'audit').length;
      const { revision } = (await root.put('key', 'secret-value')).header;
      const call = async (method: string, params: object) => {
        const response = await post(
          server.address,
          `/v1/${method}`,
          params,
          basic('root', password),
        );
        assert.equal(response.status, 200, method);
        return response.json();
      };
      await call('auth.roleGrantPermission', { role: kind, permission: 'read', prefix: 'a/' });
      await call('auth.userAdd', { name: kind, password: 'secret-first' });
      await run(`user passwd ${kind}`);
      await call('kv.compact', { revision });
      await call('maintenance.erase', { key: 'key' });
      const [{ peerAddress }] = await planMembers(1);
      const { memberId } = (await call('cluster.memberAdd', { peerAddress, learner: true })).member;
      await call('cluster.memberRemove', { memberId });
      await run(`snapshot save ${join(temporaryDirectory(), 'backup.snap')}`);
      await until('all are logged', () => linesOf(server, 'audit').length >= before + 8);
      assert.deepEqual(
        linesOf(server, 'audit').slice(before),
        [
          {
            action: 'auth.roleGrantPermission',
            role: kind,
            permission: 'read',
            key: 'a/',
            rangeEnd: 'a0',
          },
          { action: 'auth.userAdd', targetUser: kind },
          { action: 'auth.userChangePassword', targetUser: kind },
          { action: 'kv.compact', revision },
          { action: 'maintenance.erase', key: 'key' },
          { action: 'cluster.memberAdd', memberId, peerAddress },
          { action: 'cluster.memberRemove', memberId },
          { action: 'maintenance.snapshot', revision },
        ].map((line) => ({ ...line, ...byRoot })),
      );
    });
  }

  test('the member logs a local backup, and what the root password has changed', async () => {
    const { pieces } = await requestLocalBackup(dataDir, AbortSignal.timeout(60_000));
    await Array.fromAsync(pieces);
    const local = (): unknown[] =>
      linesOf(servers.member, 'audit').flatMap(({ address, action }) =>
        address === 'local' ? [action] : [],
      );
    await until('it is logged', () => local().length >= 4);
    assert.deepEqual(local(), [
      'auth.userAdd',
      'auth.userGrantRole',
      'auth.enable',
      'maintenance.snapshot',
    ]);
  });

  test('both count the failed logins of every API, and log no secret', async () => {
    const { member, gateway } = servers;
    for (const { address } of [member, gateway]) {
      for (const connect of Object.values(apis)) {
        assert.equal(await connect(address, 'ada', 'secret-wrong'), undefined);
        assert.equal(await connect(address, 'secret-as-a-name', password), undefined);
      }
      assert.equal((await post(address, '/v1/lease.list', {}, 'Bearer secret-token')).status, 401);
    }
    await root.close();
    const totals = [];
    for (const server of [gateway, member]) {
      await server.stop();
      const counts: Record<string, number> = {};
      for (const { user = 'nobody', address, count } of linesOf(server, 'login_failed'))
        counts[`${user} ${address}`] = (counts[`${user} ${address}`] ?? 0) + Number(count);
      totals.push(counts);
      assert.doesNotMatch(server.program.stdout, /secret|\$2[aby]\$/);
    }
    // The member also sees the logins that the gateway passes on.
    assert.deepEqual(totals, [
      { 'nobody 127.0.0.1': 12 },
      { 'ada 127.0.0.1': 12, 'nobody 127.0.0.1': 12 },
    ]);
  });
});
