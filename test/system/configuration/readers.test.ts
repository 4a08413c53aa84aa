/**
 * Configuration readers that keep running while permissions, passwords and the store itself change.
 */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Auth, Client, codecs, LiveCache, Space } from '@lockstep/client';
import { historyOf, systemClock } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { startMember } from '@lockstep/server';
import * as fc from 'fast-check';
import { lockstep, startLockstep } from '../../support/command.ts';
import { freePorts } from '../../support/network/ports.ts';
import { warningsOf } from '../../support/warnings.ts';

const speed = 25;
const never = 1e9;

/** Shortens the waits between a reader's attempts. */
const quick = {
  clock: {
    ...systemClock,
    now: () => systemClock.now() * speed,
    after: (ms, run) => systemClock.after(ms / speed, run),
  },
  callTimeoutMs: never,
  connectTimeoutMs: never,
  connection: { silenceMs: never, leaderlessBeatsMax: never },
};

async function eventually(read, expected) {
  for (const end = Date.now() + 30_000; Date.now() < end; await sleep(5))
    if (isDeepStrictEqual(read(), expected)) return;
  assert.deepEqual(read(), expected);
}

async function addUsers(auth) {
  await auth.addRole('ada');
  await auth.grantPermission('ada', 'read', { prefix: 'config/' });
  for (const name of ['root', 'ada']) {
    await auth.addUser(name, 'secret');
    await auth.grantRole(name, name);
  }
}

/** A member with the users root and ada, who may read `config/`. Authentication is not enabled. */
async function startStore() {
  const home = mkdtempSync(join(tmpdir(), 'lockstep-readers-'));
  const [endpoints, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  // The same peer address gives an emptied member the same cluster id.
  const initialCluster = `a=${peer}`;
  const settings = {
    name: 'a',
    peerListen: peer,
    initialCluster,
    listen: endpoints,
    dataDir: join(home, 'data'),
    walSegmentBytes: 1024 * 1024,
  };
  let member = await startMember(settings);
  const root = new Client({
    endpoints,
    auth: { name: 'root', password: 'secret' },
    // Repeated restarts would raise the default backoff to 5 s, which is the whole call timeout.
    connection: { capMs: 100 },
  });
  const auth = new Auth(root);
  await addUsers(auth);
  const env = {
    LOCKSTEP_ENDPOINTS: endpoints,
    LOCKSTEP_USER: 'root:secret',
    LOCKSTEP_WAL_SEGMENT_BYTES: '1048576',
  };
  const run = async (words, input = '') => {
    const { exitCode, stderr } = await lockstep(words, { env, input });
    assert.equal(exitCode, 0, stderr);
  };
  const backup = join(home, 'backup');
  return {
    home,
    endpoints,
    root,
    auth,
    load: (document) =>
      run(
        ['import', '-', 'config/', '--format=json', '--delete', '--yes'],
        JSON.stringify(document),
      ),
    save: () => run(['snapshot', 'save', backup, '--force']),
    async replace(how) {
      await member.close();
      rmSync(settings.dataDir, { recursive: true });
      if (how === 'restore')
        await run([
          'snapshot',
          'restore',
          backup,
          '--data-dir',
          settings.dataDir,
          '--name=a',
          `--initial-cluster=${initialCluster}`,
        ]);
      member = await startMember(settings);
      await root.get('any');
      await eventually(() => typeof historyOf(root).historyId, 'string');
    },
    async [Symbol.asyncDispose]() {
      await root.close();
      await member.close();
      rmSync(home, { recursive: true });
    },
  };
}

const ada = (endpoints) =>
  new Client({ ...quick, endpoints, auth: { name: 'ada', password: 'secret' } });

const flags = fc.dictionary(fc.constantFrom('a', 'b', 'c'), fc.boolean(), {
  minKeys: 1,
  noNullPrototype: true,
});
const steps = fc.array(
  fc.oneof(
    {
      weight: 3,
      arbitrary: fc.record({ right: fc.constantFrom('config/', 'config/web/', 'other/') }),
    },
    { weight: 3, arbitrary: fc.record({ web: flags }) },
    { weight: 2, arbitrary: fc.record({ isEnabled: fc.boolean() }) },
    { weight: 1, arbitrary: fc.record({ password: fc.constantFrom('secret', 'other') }) },
    { weight: 2, arbitrary: fc.constantFrom('save', 'restore') },
  ),
  { minLength: 8, maxLength: 12 },
);

test('a reader is current while it may read its folder, and otherwise stale with its last values', async (t) => {
  const warned = t.mock.method(process, 'emitWarning', () => {});
  const counts = { stale: 0, caughtUp: 0, restored: 0 };
  const property = fc.property(steps, async (sequence) => {
    await using store = await startStore();
    const { auth } = store;
    let world = { right: 'config/', web: { a: true }, isEnabled: false, password: 'secret' };
    let saved = world;
    await store.load({ web: world.web });
    await store.save();
    await using client = ada(store.endpoints);
    const document = await LiveDocument.open(client, 'config/web/');
    const cache = await LiveCache.open(new Space(client, 'config/web/', codecs.json()), {
      prefix: '',
    });
    const iterated = {};
    const iterating = (async () => {
      for await (const { kv, entry } of cache.changes()) {
        if (entry === undefined) delete iterated[kv.key.at(-1)];
        else iterated[entry.key] = entry.value;
      }
    })();
    const seen = () => ({
      values: [
        document.value,
        Object.fromEntries([...cache.entries()].map(({ key, value }) => [key, value])),
        iterated,
      ],
      isStale: [document.isStale, cache.isStale],
    });
    let [last, wasStale] = [world.web, false];
    for (const step of [{ isEnabled: true }, ...sequence]) {
      if (step === 'save') await store.save();
      else if (step === 'restore') await store.replace('restore');
      else if ('web' in step) await store.load(step);
      else if ('password' in step) {
        if (step.password !== world.password) await auth.changePassword('ada', step.password);
      } else if ('isEnabled' in step) await (step.isEnabled ? auth.enable() : auth.disable());
      else if (step.right !== world.right) {
        await auth.grantPermission('ada', 'read', { prefix: step.right });
        await auth.revokePermission('ada', { prefix: world.right });
      }
      if (step === 'save') saved = world;
      else world = step === 'restore' ? saved : { ...world, ...step };
      const isStale = world.isEnabled && (world.right === 'other/' || world.password !== 'secret');
      if (!isStale) last = world.web;
      await eventually(seen, { values: [last, last, last], isStale: [isStale, isStale] });
      counts.stale += Number(isStale);
      counts.caughtUp += Number(wasStale && !isStale);
      counts.restored += Number(step === 'restore');
      wasStale = isStale;
    }
    cache.close();
    await iterating;
  });
  await fc.assert(property, {
    seed: 3,
    numRuns: Number(process.env.LOCKSTEP_LAW_CASES ?? 6),
    endOnFailure: true,
  });
  for (const [what, count] of Object.entries(counts)) assert.ok(count > 0, `no step was ${what}`);
  for (const {
    arguments: [text],
  } of warned.mock.calls)
    assert.match(text, /is stale|cannot tell|was restored/);
});

test('a lost right causes one warning with the reason, and open and waitFor reject', async (t) => {
  const warned = t.mock.method(process, 'emitWarning', () => {});
  await using store = await startStore();
  await store.auth.enable();
  await using client = ada(store.endpoints);
  const cache = await LiveCache.open(client, { prefix: 'config/' });
  const told = [];
  cache.subscribe(() => told.push(cache.isStale));
  await store.auth.revokeRole('ada', 'ada');
  await eventually(() => warned.mock.callCount(), 1);
  const { header } = await store.root.put('config/a', '1');
  const denied = { code: 'permission_denied' };
  await assert.rejects(cache.waitFor(header.revision, { timeoutMs: 10_000 }), denied);
  await assert.rejects(LiveCache.open(client, { prefix: 'config/' }), denied);
  await assert.rejects(LiveDocument.open(client, 'config/'), denied);
  await store.auth.grantRole('ada', 'ada');
  await cache.waitFor(header.revision);
  assert.deepEqual([cache.get('config/a')?.value, [...new Set(told)]], ['1', [true, false]]);
  assert.equal(warned.mock.callCount(), 1);
  assert.match(
    warned.mock.calls[0].arguments[0],
    /is stale.*lacks permission to read .*"config\/"/,
  );
});

test('a narrower role changes no type, and a running document notices a new one', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  await using store = await startStore();
  const { auth, root } = store;
  await store.load({ web: { tag: '1.10' } });
  await auth.enable();
  await using client = ada(store.endpoints);
  const early = await LiveDocument.open(client, 'config/web/');
  await auth.grantPermission('ada', 'read', { prefix: 'config/web/' });
  await auth.revokePermission('ada', { prefix: 'config/' });
  await root.put('config/web/tag', '1.20');
  await eventually(() => early.value, { tag: '1.20' });
  const late = await LiveDocument.open(client, 'config/web/');
  assert.deepEqual(late.value, { tag: '1.20' });
  await root.delete('config/.lockstep-document');
  await eventually(() => [early.value, late.value], [{ tag: 1.2 }, { tag: 1.2 }]);
});

test('files follows its folder through auth enable and a lost right', async () => {
  await using store = await startStore();
  const { auth, root } = store;
  await store.load({ a: 1 });
  const path = join(store.home, 'c.json');
  const words = ['files', 'config/', path, '--format=json', '--user=ada:secret'];
  const files = startLockstep(words, { env: { LOCKSTEP_ENDPOINTS: store.endpoints } });
  const written = () => JSON.parse(readFileSync(path, 'utf8'));
  try {
    await files.seen('wrote');
    await auth.enable();
    await root.put('config/a', '2');
    await eventually(written, { a: 2 });
    await auth.revokeRole('ada', 'ada');
    await files.said('leaving the files unchanged until the keys can be read again');
    await root.put('config/a', '3');
    await auth.grantRole('ada', 'ada');
    await eventually(written, { a: 3 });
  } finally {
    files.stop('SIGINT');
  }
  assert.equal((await files.done).exitCode, 0);
});

test('a document keeps what the store has lost, until it is written or restored', async (t) => {
  const all = warningsOf(t);
  // On the reader's fast clock, replacing the store can count as a long outage.
  const warnings = () => all.filter((text) => !text.includes('for 30 seconds'));
  await using store = await startStore();
  await store.load({ tag: '1.10', port: 1 });
  await store.save();
  await store.load({ tag: '1.10', port: 2, late: true });
  await using client = ada(store.endpoints);
  const live = await LiveDocument.open(client, 'config/');
  const seen = () => [live.value, live.isStale];
  const put = async (name, value) => {
    await store.root.put(`config/${name}`, value);
    await eventually(() => String(live.value[name]), value);
  };
  await store.replace('loss');
  await put('port', '3');
  assert.deepEqual(seen(), [{ tag: '1.10', port: 3, late: true }, true]);
  assert.match(warnings()[0], /the store lost its data/);
  // A client takes a later empty store for its own only if it has learned the id of this history.
  await eventually(() => typeof historyOf(client).historyId, 'string');
  await store.replace('restore');
  await eventually(seen, [{ tag: '1.10', port: 1 }, false]);
  await store.replace('loss');
  await put('port', '4');
  await put('tag', 'v2');
  await eventually(seen, [{ port: 4, tag: 'v2' }, false]);
  assert.equal(warnings().length, 2);
});

test('readers that come late follow a restore, and an import after data loss', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  await using store = await startStore();
  await store.load({ host: 'good', db: { pin: '1234' }, old: '1.20' });
  await store.save();
  await store.load({ host: 'bad', maintenance: true });
  let gate = Promise.resolve();
  const auth = () => gate.then(() => ({ name: 'ada', password: 'secret' }));
  await using client = new Client({ ...quick, endpoints: store.endpoints, auth });
  const live = await LiveDocument.open(client, 'config/');
  const [path, folder] = [join(store.home, 'c.json'), join(store.home, 'c')];
  const written = async () => {
    for (const words of [[path, '--format=json'], [folder]])
      await lockstep(['files', 'config/', ...words, '--once'], {
        env: { LOCKSTEP_ENDPOINTS: store.endpoints },
      });
    return [JSON.parse(readFileSync(path, 'utf8')), existsSync(join(folder, 'maintenance'))];
  };
  await written();
  await eventually(() => typeof historyOf(client).historyId, 'string');
  gate = store.replace('restore');
  await gate;
  const restored = { host: 'good', db: { pin: '1234' }, old: '1.20' };
  await eventually(() => [live.value, live.isStale], [restored, false]);
  assert.deepEqual(await written(), [restored, false]);

  const part = await LiveDocument.open(client, 'config/db/');
  gate = store.replace('loss').then(() => store.load({ host: 'new', db: { port: 1 } }));
  await gate;
  const db = { port: 1 };
  await eventually(() => [live.value, part.value, live.isStale], [{ host: 'new', db }, db, false]);
  assert.deepEqual(await written(), [restored, false]);
});

test('after data loss, a document follows an import whose types it cannot read', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  await using store = await startStore();
  const { auth, root } = store;
  const restrict = async () => {
    await auth.grantPermission('ada', 'read', { prefix: 'config/web/' });
    await auth.revokePermission('ada', { prefix: 'config/' });
    await auth.enable();
  };
  await store.load({ web: { host: 'old', maintenance: true } });
  await restrict();
  await using client = ada(store.endpoints);
  const live = await LiveDocument.open(client, 'config/web/');
  const seen = () => [live.value, live.isStale];
  await eventually(() => typeof historyOf(client).historyId, 'string');
  await store.replace('loss');
  await addUsers(auth);
  await restrict();
  await root.put('config/web/host', 'put');
  await eventually(seen, [{ host: 'put', maintenance: true }, true]);
  await store.load({ web: { host: 'new', port: 1 } });
  await eventually(seen, [{ host: 'new', port: 1 }, false]);
});

test('a document follows a restore that lacks its whole folder', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  await using store = await startStore();
  await store.save();
  await store.load({ maintenance: true });
  await using client = ada(store.endpoints);
  const live = await LiveDocument.open(client, 'config/');
  await store.replace('restore');
  await eventually(() => [live.value, live.isStale], [{}, false]);
});

test('a fallback does not hide wrong credentials or permissions, even after an outage', async (t) => {
  const warnings = warningsOf(t);
  await using store = await startStore();
  await store.auth.enable();
  for (const [password, reason] of [
    ['wrong', /authentication failed/],
    ['secret', /permission denied/],
  ]) {
    let connect = () => {};
    const credentials = new Promise((resolve) => {
      connect = () => resolve({ name: 'ada', password });
    });
    await using client = new Client({
      ...quick,
      endpoints: store.endpoints,
      auth: () => credentials,
    });
    const live = await LiveDocument.open(client, 'other/', { fallback: { a: 1 }, timeoutMs: 1 });
    connect();
    await eventually(() => reason.test(warnings.at(-1)), true);
    assert.deepEqual([live.value, live.isStale], [{ a: 1 }, true]);
    await assert.rejects(LiveDocument.open(client, 'other/', { fallback: {} }), reason);
  }
});
