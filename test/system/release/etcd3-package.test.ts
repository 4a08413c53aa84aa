/** Runs the npm package `etcd3` against Lockstep, and against etcd to check the test itself. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, type TestContext, test } from 'node:test';
import {
  Etcd3,
  EtcdAuthenticationFailedError,
  EtcdLockFailedError,
  EtcdPermissionDeniedError,
  type IOptions,
  type WatchBuilder,
} from 'etcd3';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import { serveEtcd, serveLockstep } from '../etcd/clients/served.ts';

type Serve = (count: number) => Promise<Deployment>;

interface Watching {
  /** The received events, one line each. */
  readonly events: readonly string[];
  cancel(): Promise<void>;
}

/**
 * Starts a watch and cancels it after the test. An open watcher reconnects even after its client is
 * closed, which keeps the process running.
 */
async function watch(t: TestContext, builder: WatchBuilder): Promise<Watching> {
  const watcher = await builder.create();
  // The watcher may emit events immediately, so no `await` may precede the listeners.
  const events: string[] = [];
  watcher.on('put', ({ key, value }, before) => {
    events.push(`${key}=${value}${before ? ` was ${before.value}` : ''}`);
  });
  watcher.on('delete', ({ key }, before) => {
    events.push(`${key} gone${before ? ` was ${before.value}` : ''}`);
  });
  let canceled: Promise<void> | undefined;
  const cancel = (): Promise<void> => {
    canceled ??= watcher.cancel();
    return canceled;
  };
  t.after(cancel);
  return { events, cancel };
}

function featureTests(serve: Serve): void {
  let served: Deployment;
  let client: Etcd3;
  const connect = (t: TestContext, options: Partial<IOptions> = {}): Etcd3 => {
    const other = new Etcd3({ hosts: [...served.endpoints], ...options });
    t.after(() => other.close());
    return other;
  };
  before(async () => {
    served = await serve(1);
    client = new Etcd3({ hosts: served.endpoints.map((endpoint) => `http://${endpoint}`) });
  });
  after(async () => {
    client?.close();
    await served?.kill();
  });

  test('writes, reads and deletes keys', async () => {
    const first = await client.put('one').value('1');
    assert.equal(await client.get('one').string(), '1');
    assert.equal(await client.get('one').number(), 1);
    assert.equal(await client.get('none').string(), null);
    assert.equal(await client.get('one').exists(), true);
    const bytes = Buffer.from([0, 255, 128, 10]);
    await client.put(bytes).value(bytes);
    assert.deepEqual(await client.get(bytes).buffer(), bytes);
    const previous = await client
      .put('one')
      .value(JSON.stringify({ a: [1] }))
      .getPrevious();
    assert.equal(`${previous.value}`, '1');
    assert.deepEqual(await client.get('one').json(), { a: [1] });
    assert.equal(await client.get('one').revision(first.header.revision).string(), '1');
    await client.put('one').touch();
    const { kvs } = await client.get('one').serializable(true).exec();
    assert.equal(kvs[0]?.version, '3');
    const deleted = await client.delete().key('one').getPrevious();
    assert.deepEqual(
      deleted.map(({ key, value }) => `${key}=${value}`),
      ['one={"a":[1]}'],
    );
    assert.equal((await client.delete().key('one').exec()).deleted, '0');
    await assert.rejects(async () => client.put('').value('x'), /key is not provided/);
  });

  test('sorts, limits, counts and deletes ranges', async () => {
    for (const [at, key] of ['c', 'a', 'b'].entries()) await client.put(`r/${key}`).value(at);
    assert.deepEqual(await client.getAll().prefix('r/').strings(), {
      'r/a': '1',
      'r/b': '2',
      'r/c': '0',
    });
    assert.deepEqual(await client.getAll().prefix('r/').sort('Value', 'Descend').keys(), [
      'r/b',
      'r/a',
      'r/c',
    ]);
    assert.deepEqual(await client.getAll().prefix('r/').sort('Create', 'Ascend').limit(2).keys(), [
      'r/c',
      'r/a',
    ]);
    assert.deepEqual(await client.getAll().inRange({ start: 'r/b', end: 'r/d' }).keys(), [
      'r/b',
      'r/c',
    ]);
    assert.equal(await client.getAll().prefix('r/').count(), 3);
    assert.equal((await client.delete().inRange({ start: 'r/a', end: 'r/c' })).deleted, '2');
    assert.deepEqual(await client.getAll().prefix('r/').keys(), ['r/c']);
  });

  test('limits a namespace to its own keys', async () => {
    const [ours, theirs] = [client.namespace('ours/'), client.namespace('theirs/')];
    await ours.put('k').value('o');
    await theirs.put('k').value('t');
    assert.deepEqual(await ours.getAll().strings(), { k: 'o' });
    await theirs.delete().all();
    assert.equal(await client.get('ours/k').string(), 'o');
    assert.equal(await client.get('theirs/k').string(), null);
  });

  test('runs the matching branch of a transaction', async () => {
    const claim = (who: string) =>
      client
        .if('claim', 'Create', '==', 0)
        .then(client.put('claim').value(who), client.get('claim'))
        .else(client.get('claim'))
        .commit();
    const [first, second] = [await claim('ada'), await claim('bob')];
    assert.equal(first.succeeded, true);
    assert.equal(`${first.responses[1]?.response_range?.kvs[0]?.value}`, 'ada');
    assert.equal(second.succeeded, false);
    assert.equal(`${second.responses[0]?.response_range?.kvs[0]?.value}`, 'ada');
    const freed = await client
      .if('claim', 'Value', '==', 'ada')
      .and('claim', 'Version', '<', 2)
      .then(client.delete().key('claim'))
      .commit();
    assert.equal(freed.responses[0]?.response_delete_range?.deleted, '1');
  });

  test('loses no update in concurrent software transactions', async () => {
    await client.put('counter').value(0);
    const add = () =>
      client.stm({ retries: 100 }).transact(async (tx) => {
        const before = await tx.get('counter').number();
        await tx.put('counter').value((before ?? 0) + 1);
      });
    await Promise.all(Array.from({ length: 8 }, add));
    assert.equal(await client.get('counter').number(), 8);
  });

  test('keeps a lease alive, and the keys are deleted when the lease expires or is revoked', async () => {
    const lease = client.lease(1);
    await lease.put('leased').value('x');
    // Keeps the lease for longer than its TTL.
    for (let beats = 0; beats < 5; beats++) await once(lease, 'keepaliveSucceeded');
    assert.equal(await client.get('leased').string(), 'x');
    const lost = once(lease, 'lost');
    await client.leaseClient.leaseRevoke({ ID: await lease.grant() });
    assert.match(`${(await lost)[0]}`, /is expired or revoked/);
    assert.equal(await client.get('leased').string(), null);

    // etcd grants a TTL of two seconds at least.
    const forgotten = client.lease(1, { autoKeepAlive: false });
    await forgotten.put('leased').value('y');
    assert.equal((await forgotten.keepaliveOnce()).TTL, '2');
    await until('the lease has expired', async () => !(await client.get('leased').exists()));
    await assert.rejects(forgotten.keepaliveOnce(), /is expired or revoked/);
  });

  test('watches from a past revision, with filters, until the watch is canceled', async (t) => {
    const { header } = await client.put('w/a').value('1');
    await client.put('w/a').value('2');
    const past = client.watch().prefix('w/').withPreviousKV().startRevision(header.revision);
    const all = await watch(t, past);
    const deletes = await watch(t, client.watch().prefix('w/').only('delete'));
    await client.delete().key('w/a');
    await client.put('w/b').value('3');
    const expected = ['w/a=1', 'w/a=2 was 1', 'w/a gone was 2', 'w/b=3'];
    await until('the watch has all events', () => all.events.length >= expected.length);
    assert.deepEqual(all.events, expected);
    await all.cancel();
    await client.delete().key('w/b');
    await until('the other watch has its events', () => deletes.events.length >= 2);
    assert.deepEqual(deletes.events, ['w/a gone', 'w/b gone']);
    assert.deepEqual(all.events, expected);
  });

  test('grants a lock to one client at a time', async () => {
    const [mine, yours] = [client.lock('door').ttl(5), client.lock('door').ttl(5)];
    await mine.acquire();
    await assert.rejects(yours.acquire(), EtcdLockFailedError);
    await mine.release();
    assert.equal(
      await client
        .lock('door')
        .ttl(5)
        .do(() => 'inside'),
      'inside',
    );
    assert.equal(await client.get('door').exists(), false);
  });

  test('elects leaders one after another, and an observer receives each of them', async () => {
    const election = client.election('office', 5);
    const observer = await election.observe();
    const seen: (string | undefined)[] = [];
    observer.on('change', (leader) => seen.push(leader));
    const ada = election.campaign('ada');
    await ada.wait();
    // The client's observer reports only the last of two candidates that arrive at the same time.
    await until('ada is seen', () => seen.at(-1) === 'ada');
    const bob = election.campaign('bob');
    const won = bob.wait();
    await ada.proclaim('ada again');
    await until('the new value of ada is seen', () => seen.at(-1) === 'ada again');
    assert.equal(await election.leader(), 'ada again');
    await ada.resign();
    await won;
    assert.equal(await election.leader(), 'bob');
    await until('bob is seen', () => seen.at(-1) === 'bob');
    await observer.cancel();
    await bob.resign();
  });

  test('gives users the permissions of their roles', async (t) => {
    const root = client.user('root');
    await root.create('secret');
    await client.role('root').create();
    await root.addRole('root');
    const role = await client.role('app').create();
    await role.grant({ permission: 'Readwrite', range: client.range({ prefix: 'app/' }) });
    await (await client.user('ada').create('hers')).addRole('app');
    await client.auth.authEnable();
    const admin = new Etcd3({
      hosts: [...served.endpoints],
      auth: { username: 'root', password: 'secret' },
    });
    t.after(async () => {
      await admin.auth.authDisable();
      admin.close();
    });

    const ada = connect(t, { auth: { username: 'ada', password: 'hers' } });
    await ada.put('app/x').value('1');
    assert.equal(await ada.get('app/x').string(), '1');
    await assert.rejects(async () => ada.put('other').value('1'), EtcdPermissionDeniedError);
    await assert.rejects(async () => client.get('app/x').string(), /user name is empty/);
    const wrong = connect(t, { auth: { username: 'ada', password: 'his' } });
    await assert.rejects(async () => wrong.get('app/x').string(), EtcdAuthenticationFailedError);
    const { events, cancel } = await watch(t, ada.watch().prefix('app/'));
    await admin.put('app/y').value('2');
    await until("ada's watch has an event", () => events.length > 0);
    assert.deepEqual(events, ['app/y=2']);
    await cancel();
    const roles = await admin.user('ada').roles();
    assert.deepEqual(
      roles.map(({ name }) => name),
      ['app'],
    );
  });
}

/** Kills each member in turn, so that each stream of the client is interrupted at least once. */
function failoverTests(serve: Serve): void {
  test('a client keeps its watch, lease and lock while each of three members is killed in turn', async (t) => {
    const served = await serve(3);
    t.after(() => served.kill());
    const client = new Etcd3({ hosts: [...served.endpoints] });
    t.after(() => client.close());
    const { events, cancel } = await watch(t, client.watch().prefix('n/'));
    const lease = client.lease(10);
    let lost: unknown;
    lease.on('lost', (error) => {
      lost = error;
    });
    await lease.put('session').value('mine');
    const lock = client.lock('held').ttl(10);
    await lock.acquire();

    for (const [at, member] of served.members.entries()) {
      await member.kill();
      // The client gives up after three attempts, and an election may take longer.
      await until(
        'a put succeeds',
        async () => Boolean(await client.put(`n/${at}`).value(at)),
        served,
      );
      const hasEvent = () => events.includes(`n/${at}=${at}`);
      await until('the watch has the event', hasEvent, served);
      await member.run();
    }
    // The client may get a revision twice after a reconnect, but must not miss one.
    assert.deepEqual([...new Set(events)], ['n/0=0', 'n/1=1', 'n/2=2']);
    assert.equal(lost, undefined);
    assert.equal(await client.get('session').string(), 'mine');
    await assert.rejects(client.lock('held').ttl(5).acquire(), EtcdLockFailedError);
    await lock.release();
    await lease.revoke();
    await cancel();
    assert.equal(await client.get('session').string(), null);
  });
}

describe('etcd3 with Lockstep', () => {
  featureTests(serveLockstep);
  failoverTests(serveLockstep);
});
describe('etcd3 with etcd itself', { skip: noEtcd }, () => {
  featureTests(serveEtcd);
  failoverTests(serveEtcd);
});
