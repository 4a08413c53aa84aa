import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Client, type ClientOptions, type Dial, Maintenance } from '@lockstep/client';
import { openApis } from '../../test/support/members/apis.ts';
import { connect, startPair } from '../../test/support/members/clients.ts';
import { enforcePermissions, openSecuredApis } from '../../test/support/members/secured-apis.ts';
import { httpGet as getOnNode } from '../src/transport/http-get-node.ts';
import { httpGet as getInBrowser } from '../src/transport/transport-browser.ts';
import { dialNode } from '../src/transport/transport-node.ts';
import { FakeClock } from './support/fake-clock.ts';

const parts = ['one', 'two'].map((text) => new TextEncoder().encode(text));

async function snapshotText(t: TestContext, options: ClientOptions): Promise<string> {
  const client = new Client({ learnEndpoints: false, ...options });
  t.after(() => client.close({ drainMs: 0 }));
  const pieces: Uint8Array[] = [];
  for await (const piece of await new Maintenance(client).snapshot()) pieces.push(piece);
  return Buffer.concat(pieces).toString();
}

test("a snapshot request is authenticated with the client's password or token", async (t) => {
  const open = await openApis(t);
  open.store.snapshots.parts = parts;
  enforcePermissions(open.store);
  const endpoints = open.apis.address;
  const root = { name: 'root', password: 'root' };
  assert.equal(await snapshotText(t, { endpoints, auth: root }), 'onetwo');
  const login = { method: 'POST', body: JSON.stringify(root) };
  const { token } = (await (await fetch(`${open.url}/v1/auth.login`, login)).json()) as {
    token: string;
  };
  assert.equal(await snapshotText(t, { endpoints, auth: { token } }), 'onetwo');
  await assert.rejects(snapshotText(t, { endpoints }), { code: 'user_name_empty' });
});

test("a snapshot is transferred over TLS with the client's CA and certificate", async (t) => {
  const { store, apis, authority, certificate } = await openSecuredApis(t);
  store.snapshots.parts = parts;
  const { cert, key } = certificate;
  const secured = {
    tls: { ca: authority.ca, cert, key },
    auth: { name: 'root', password: 'root' },
  };
  for (const endpoints of [apis.address, `https://${apis.address}`]) {
    assert.equal(await snapshotText(t, { endpoints, ...secured }), 'onetwo');
  }
});

test('httpGet() cancels a snapshot when the loop is left, in browsers and in Node', async (t) => {
  const open = await openApis(t);
  enforcePermissions(open.store);
  const { signal } = new AbortController();
  const megabyte = new Uint8Array(1024 * 1024);
  for (const httpGet of [getInBrowser, getOnNode]) {
    open.store.snapshots.parts = Array.from({ length: 100 }, () => megabyte);
    const get = (authorization?: string) =>
      httpGet(`${open.url}/v1/snapshot`, { authorization, signal, tls: undefined });
    assert.equal((await get()).status, 401);
    const { status, header, body } = await get(`Basic ${btoa('root:root')}`);
    assert.deepEqual([status, header('lockstep-revision'), header('x')], [200, '1', null]);
    for await (const piece of body) {
      assert.ok(piece.length > 0);
      break;
    }
    await open.store.snapshots.allClosed();
  }
});

test('a snapshot fails when the member does not start in time or stops sending', async (t) => {
  const open = await openApis(t);
  const clock = new FakeClock();
  await using client = new Client({ endpoints: open.apis.address, clock, learnEndpoints: false });
  const maintenance = new Maintenance(client);
  const never = new Promise<never>(() => {});
  const asked = new Promise<void>((resolve) => {
    open.store.snapshot = () => {
      resolve();
      return never;
    };
  });
  const late = maintenance.snapshot();
  late.catch(() => {});
  await asked;
  clock.advance(5_000);
  await assert.rejects(late, {
    code: 'deadline_exceeded',
    message: `${open.apis.address} did not start a snapshot within 5000 ms`,
  });
  const stamp = { revision: 1, term: 1 };
  const sent = parts.slice(0, 1);
  open.store.snapshot = async () => ({
    stamp,
    next: async () => sent.shift() ?? never,
    close: () => {},
  });
  const taken: Uint8Array[] = [];
  await assert.rejects(async () => {
    for await (const piece of await maintenance.snapshot()) {
      taken.push(piece);
      // The timeout for the next chunk starts after this callback.
      setImmediate(() => clock.advance(30_000));
    }
  }, /the snapshot download was interrupted after 3 bytes \(no data for 30000 ms\)/);
  assert.equal(taken.length, 1);
});

test("connections to other members use TLS if the client's endpoint does", async (t) => {
  const [follower, leader] = await startPair(t);
  follower.leaderId = leader.memberId;
  follower.memberAddresses = [follower.address, leader.address];
  const dialed: string[] = [];
  const dial: Dial = (url, handler) => {
    dialed.push(url);
    return dialNode(url.replace(/^wss/, 'ws'), handler);
  };
  const client = connect(t, [], { endpoints: `https://${follower.address}`, dial });
  const maintenance = new Maintenance(client);
  await maintenance.moveLeader('2');
  await maintenance.status(leader.address);
  assert.equal(leader.seenOf('maintenance.moveLeader').length, 1);
  const [first, ...others] = [follower, leader, leader].map(
    ({ address }) => `wss://${address}/v1/ws`,
  );
  assert.deepEqual(dialed, [first, ...others]);
});
