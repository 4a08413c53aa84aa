/**
 * Gateways of this version continue with an etcd that was written through gateways of released
 * versions.
 */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { Client, Session } from '@lockstep/client';
import { Mutex, Semaphore } from '@lockstep/locks';
import { releasedCommand } from '../../released/build.ts';
import { differencesOfCall } from '../../released/data/answers.ts';
import { unpack } from '../../released/data/archive.ts';
import {
  compareAnswers,
  endLeases,
  expectedOf,
  storedFile,
  tokenOfRoot,
} from '../../released/data/stored-member.ts';
import { users } from '../../released/data/stored-values.ts';
import { noHistory } from '../../released/history.ts';
import { latestRelease, type Release, releasesSince } from '../../released/releases.ts';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { GatewayProcess, gatewaysTo } from '../../support/gateways/gateways.ts';
import { freePorts } from '../../support/network/ports.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

const changing = [
  // Each gateway has an id of its own.
  /: header\.memberId$/,
  // A gateway writes the receipt of a granted lease after the lease, with its own revision.
  /^lease\.grant .*: header\.revision$/,
  // They depend on the time, which a test cannot set for an etcd.
  /^jobs.*: problems/,
  /^member list: health\.appliedIndex$/,
];

async function startEtcd(t: TestContext, directory = temporaryDirectory()): Promise<string> {
  const etcd = await EtcdProcess.start(directory);
  t.after(() => etcd.kill());
  return `http://${etcd.address}`;
}

/** Starts a gateway to the stored etcd. */
async function openStored(t: TestContext, release: Release): Promise<string> {
  const directory = temporaryDirectory();
  unpack(storedFile(release, 'gateway.br'), join(directory, 'a'));
  const { endpoints } = await gatewaysTo(t, [await startEtcd(t, directory)], 1);
  return endpoints[0] ?? assert.fail('there is a gateway');
}

async function call(address: string, method: string, params: object, token?: string) {
  const response = await fetch(`http://${address}/v1/${method}`, {
    method: 'POST',
    body: JSON.stringify(params),
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
  });
  return { status: response.status, reply: await response.json() };
}

function clientOf(t: TestContext, endpoints: string, name: keyof typeof users): Client {
  const client = new Client({ endpoints, auth: { name, password: users[name] } });
  t.after(() => client.close());
  return client;
}

for (const release of releasesSince('0.1.0')) {
  describe(`an etcd behind gateways of ${release}`, { skip }, () => {
    test('commands print the released output, and repeated calls get their first reply', async (t) => {
      const address = await openStored(t, release);
      const token = await tokenOfRoot(address);
      const { answers, onceCalls } = expectedOf(release, 'gateway');
      assert.ok(onceCalls.length > 4);
      for (const one of onceCalls) {
        const { status, reply } = await call(address, one.method, one.params, token);
        assert.deepEqual(differencesOfCall(one, status, reply, changing), []);
      }
      const gateway = { clientAddress: address, failed: new Promise<never>(() => {}) };
      assert.deepEqual(await compareAnswers(gateway, answers, { changing, token }), []);
    });

    test('users have their permissions, and stored locks exclude new processes', async (t) => {
      const address = await openStored(t, release);
      await clientOf(t, address, 'writer').put('config/size', '5');
      const reader = clientOf(t, address, 'reader');
      assert.equal((await reader.get('config/size'))?.value, '5');
      await assert.rejects(reader.put('config/size', '6'), /permission denied/);
      const root = clientOf(t, address, 'root');
      const session = await Session.open(root);
      const locks = [
        new Mutex(session, 'locks/nightly'),
        new Semaphore(session, 'locks/gpu', { limit: 4 }),
      ];
      for (const lock of locks) assert.equal(await lock.tryAcquire(), undefined, lock.name);
      await endLeases(root, session.leaseId);
      for (const lock of locks) assert.ok((await lock.tryAcquire()) !== undefined, lock.name);
    });
  });
}

test(`a write that is repeated at a gateway of the other version, ${latestRelease} or this one, runs once`, {
  skip: skip || noHistory,
}, async (t) => {
  const command = await releasedCommand();
  const upstream = [await startEtcd(t)];
  const [port] = await freePorts(1);
  const earlier = new GatewayProcess(`127.0.0.1:${port}`, upstream, [], { command });
  t.after(() => earlier.kill());
  earlier.start();
  await earlier.ready();
  const { endpoints } = await gatewaysTo(t, upstream, 1);
  const [present = ''] = endpoints;
  const pairs = [
    [earlier.address, present],
    [present, earlier.address],
  ] as const;
  for (const [first, second] of pairs) await repeatWrites(first, second);
  await addUsers(present);
  for (const [first, second] of pairs) {
    const { token } = (await call(first, 'auth.login', { name: 'ada', password: 'a' })).reply;
    const clientId = await repeatWrites(first, second, token);
    const other = (await call(present, 'auth.login', { name: 'bob', password: 'b' })).reply;
    const put = (sequence: number) => {
      return { key: 'b', value: '', once: { clientId, sequence, ackedBelow: sequence } };
    };
    assert.equal((await call(present, 'kv.put', put(4), token)).status, 200);
    const { reply } = await call(present, 'kv.put', put(5), other.token);
    assert.equal(reply.error?.data.code, 'client_expired');
  }
});

/** Sends three writes to one gateway, and again to the other. Returns the id of their client. */
async function repeatWrites(first: string, second: string, token?: string): Promise<string> {
  const { clientId } = (await call(first, 'client.register', {}, token)).reply;
  for (const sequence of [1, 2, 3]) {
    const once = { clientId, sequence, ackedBelow: sequence };
    const put = { key: `of ${clientId}`, value: String(sequence), prevKv: true, once };
    const reply = await call(first, 'kv.put', put, token);
    assert.equal(reply.status, 200, JSON.stringify(reply));
    const expected = { method: 'kv.put', params: put, ...reply };
    const again = await call(second, 'kv.put', put, token);
    assert.deepEqual(differencesOfCall(expected, again.status, again.reply, changing), []);
  }
  return clientId;
}

/** Adds two users who may write all keys, and enables authentication. */
async function addUsers(address: string): Promise<void> {
  for (const [method, params] of [
    ['auth.userAdd', { name: 'root', password: 'r' }],
    ['auth.userGrantRole', { name: 'root', role: 'root' }],
    ['auth.roleAdd', { role: 'writer' }],
    [
      'auth.roleGrantPermission',
      { role: 'writer', permission: 'readwrite', key: '\0', rangeEnd: '\0' },
    ],
    ['auth.userAdd', { name: 'ada', password: 'a' }],
    ['auth.userGrantRole', { name: 'ada', role: 'writer' }],
    ['auth.userAdd', { name: 'bob', password: 'b' }],
    ['auth.userGrantRole', { name: 'bob', role: 'writer' }],
    ['auth.enable', {}],
  ] as const) {
    const { status, reply } = await call(address, method, params);
    assert.equal(status, 200, `${method}: ${JSON.stringify(reply)}`);
  }
}
