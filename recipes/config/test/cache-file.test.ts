import assert from 'node:assert/strict';
import fs, {
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { pause, Session } from '@lockstep/client';
import { systemClock } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

const schema = z.object({
  host: z.string().default('localhost'),
  wait: z
    .number()
    .default(1)
    .transform((seconds) => seconds * 1000),
});
/** Lets real file I/O progress, which the cluster's virtual time doesn't wait for. */
const sleep = (ms: number) => pause(systemClock, ms);
const stored = { host: 'db-1', wait: '2', unknown: 'true' };
const documentIn = (file: string) => JSON.parse(readFileSync(file, 'utf8')).document;

test('the file is private, holds the JSON from before the schema, and follows unread changes', async (t) => {
  const warnings = warningsOf(t);
  const { directory, open, put } = await startFolder(t, stored);
  const cacheFile = join(directory, 'new', 'app.cache');
  const live = await open({ schema, cacheFile });
  await put({ wait: '3' });
  await put({ wait: 'soon' });
  await live[Symbol.asyncDispose]();
  assert.deepEqual(documentIn(cacheFile), { host: 'db-1', wait: 3, unknown: true });
  assert.equal(statSync(cacheFile).mode & 0o777, 0o600);
  assert.equal(warnings.length, 1);
});

test('a replaced file keeps its mode', async (t) => {
  const { cacheFile, open, put, visit } = await startFolder(t, stored);
  await visit({ cacheFile });
  fs.chmodSync(cacheFile, 0o640);
  await put({ host: 'db-2' });
  const live = await open({ cacheFile });
  await put({ host: 'db-3' });
  await live[Symbol.asyncDispose]();
  assert.deepEqual([documentIn(cacheFile).host, statSync(cacheFile).mode & 0o777], ['db-3', 0o640]);
});

test('a document that started from the file catches up and saves again', async (t) => {
  const warnings = warningsOf(t);
  const { cluster, cacheFile, open, put, visit } = await startFolder(t, stored);
  await visit({ cacheFile });
  await put({ host: 'db-2' });
  cluster.members[0].kill();
  const live = await open({ schema, cacheFile });
  assert.deepEqual([live.value, live.isStale], [{ host: 'db-1', wait: 2000 }, true]);
  assert.match(
    `${warnings}`,
    /^LiveDocument for "app\/" is using its cache file until it catches up/,
  );
  cluster.members[0].restart();
  await cluster.advance(15_000);
  assert.deepEqual([live.value, live.isStale], [{ host: 'db-2', wait: 2000 }, false]);
  await live[Symbol.asyncDispose]();
  assert.equal(documentIn(cacheFile).host, 'db-2');
});

test('replicas that share the file never see a partial one, and leave no temporary files', async (t) => {
  const warnings = warningsOf(t);
  const { cacheFile, directory, open, put, visit } = await startFolder(t, stored);
  const abandoned = `${cacheFile}.${crypto.randomUUID()}.new`;
  const inUse = `app.cache.${crypto.randomUUID()}.new`;
  for (const file of [abandoned, join(directory, inUse)]) writeFileSync(file, '');
  utimesSync(abandoned, 0, 0);
  await visit({ cacheFile });
  const replicas = [
    await open({ cacheFile }),
    await open({ cacheFile }),
    await open({ cacheFile }),
  ];
  for (let wait = 0; wait <= 30; wait++) {
    await put({ wait: `${wait}`, padding: 'x'.repeat(100_000 + wait) });
    await sleep(1);
    assert.equal(documentIn(cacheFile).host, 'db-1');
  }
  for (const replica of replicas) await replica[Symbol.asyncDispose]();
  assert.deepEqual(
    [documentIn(cacheFile).wait, readdirSync(directory).sort(), warnings],
    [30, ['app.cache', inUse], []],
  );
});

test('a release that rejects the folder leaves the newer document of another in a shared file', async (t) => {
  warningsOf(t);
  const { cacheFile, open, put, visit } = await startFolder(t, { mode: 'a', host: 'h0' });
  const [older, newer] = [['a'], ['a', 'b']].map((modes) =>
    z.object({ mode: z.enum(modes), host: z.string() }),
  );
  const live = await open({ schema: older, cacheFile });
  await put({ mode: 'b' });
  while (!readFileSync(cacheFile, 'utf8').includes('"app/mode","b"')) await sleep(1);
  await visit({ schema: newer, cacheFile });
  await put({ host: 'h1' });
  await live[Symbol.asyncDispose]();
  assert.deepEqual(documentIn(cacheFile), { mode: 'b', host: 'h0' });
});

test('a put that changes no value leaves the file alone', async (t) => {
  const { cacheFile, open, put } = await startFolder(t, stored);
  const live = await open({ schema, cacheFile });
  const before = readFileSync(cacheFile, 'utf8');
  await put({ host: 'db-1' });
  await live[Symbol.asyncDispose]();
  assert.equal(readFileSync(cacheFile, 'utf8'), before);
});

test('an emptied folder never overwrites the file, even if its defaults have keys', async (t) => {
  const warnings = warningsOf(t);
  const { cacheFile, root, settle, visit, put } = await startFolder(t);
  const options = { cacheFile, defaults: 'common/' };
  await settle(root.put('common/host', 'shared'));
  await visit(options);
  assert.deepEqual([documentIn(cacheFile), warnings], [{ host: 'shared' }, []]);
  await put({ host: 'own' });
  await visit(options);
  await settle(root.delete({ prefix: 'app/' }));
  assert.deepEqual(await visit(options), { value: { host: 'shared' }, staleReason: undefined });
  assert.deepEqual(documentIn(cacheFile), { host: 'own' });
  assert.match(`${warnings}`, /^LiveDocument found no keys in "app\/"[^"]*$/);
});

test('a deleted last key does not return when a replica restarts during an outage', async (t) => {
  warningsOf(t);
  const folder = await startFolder(t, { host: 'db-1' });
  const { cacheFile, cluster, open, put, root, settle, visit } = folder;
  const visitOffline = async (options: object) => {
    cluster.members[0].kill();
    const { value } = await visit(options);
    cluster.members[0].restart();
    await cluster.advance(15_000);
    return value;
  };
  const live = await open({ schema, cacheFile });
  await settle(root.delete('app/host'));
  await live[Symbol.asyncDispose]();
  assert.deepEqual(await visitOffline({ schema, cacheFile }), { host: 'localhost', wait: 1000 });

  const strict = z.object({ host: z.string() });
  assert.deepEqual(await visitOffline({ schema: strict, cacheFile }), { host: 'db-1' });

  await put({ wait: '2' });
  await visit({ schema, cacheFile });
  assert.deepEqual(await visitOffline({ schema, cacheFile }), { host: 'localhost', wait: 2000 });
});

test('the copy of an emptied folder keeps its large numbers across restarts', async (t) => {
  warningsOf(t);
  const { cacheFile, root, settle, visit } = await startFolder(t, { id: '76561197980428154' });
  await visit({ cacheFile });
  await settle(root.delete('app/id'));
  await visit({ cacheFile });
  await visit({ cacheFile });
  assert.match(readFileSync(cacheFile, 'utf8'), /"document":{"id":76561197980428154},"emptied":{}/);
});

test('only the remains of a cache file are replaced', async (t) => {
  warningsOf(t);
  const { cacheFile, visit } = await startFolder(t, stored);
  for (const text of ['HOST=db-1\n', '// settings\n{}', '[1]']) {
    writeFileSync(cacheFile, text);
    await visit({ cacheFile });
    assert.equal(readFileSync(cacheFile, 'utf8'), text);
  }
  for (const text of ['', '\0\0\0', '{"fol', '{}\n']) {
    writeFileSync(cacheFile, text);
    await visit({ cacheFile });
    assert.equal(documentIn(cacheFile).host, 'db-1');
  }
});

test('a write follows a symbolic link, and recreates a missing directory', async (t) => {
  const { directory, cacheFile, open, put, visit } = await startFolder(t, stored);
  const target = join(directory, 'volume', 'app.cache');
  await visit({ cacheFile: target });
  const live = await open({ cacheFile: target });
  rmSync(join(directory, 'volume'), { recursive: true });
  await put({ host: 'db-2' });
  await live[Symbol.asyncDispose]();
  assert.equal(documentIn(target).host, 'db-2');

  symlinkSync(target, cacheFile);
  await put({ host: 'db-3' });
  await visit({ cacheFile });
  assert.equal(documentIn(target).host, 'db-3');
});

type Folder = Awaited<ReturnType<typeof startFolder>>;
const unusable: Record<string, { heals: boolean; prepare(folder: Folder): unknown }> = {
  'it is damaged': {
    heals: true,
    prepare: ({ cacheFile }) => writeFileSync(cacheFile, '{"folders":["app/"],"document":hunter2'),
  },
  'it was saved for another folder': {
    heals: true,
    async prepare({ cacheFile, root, settle, visit }) {
      await settle(root.put('other/host', 'hunter2'));
      await visit({ cacheFile }, 'other/');
    },
  },
  'the schema rejects "wait"': {
    heals: true,
    async prepare({ cacheFile, put, visit }) {
      await put({ wait: 'hunter2' });
      await visit({ cacheFile });
      await put(stored);
    },
  },
  'it is not a cache file': {
    heals: false,
    prepare: ({ cacheFile }) => writeFileSync(cacheFile, '{"host":"hunter2"}'),
  },
};

for (const [reason, { heals, prepare }] of Object.entries(unusable)) {
  test(`the file is ignored with one warning if ${reason}`, async (t) => {
    const warnings = warningsOf(t);
    const folder = await startFolder(t, stored);
    const { cacheFile, cluster, open } = folder;
    await prepare(folder);
    const before = readFileSync(cacheFile, 'utf8');
    cluster.members[0].kill();
    await assert.rejects(open({ schema, cacheFile }), { code: 'unavailable' });
    warnings.length = 0;
    const live = await open({ schema, cacheFile, fallback: {} });
    assert.deepEqual(live.value, { host: 'localhost', wait: 1000 });
    cluster.members[0].restart();
    await cluster.advance(15_000);
    await live[Symbol.asyncDispose]();
    const aboutFile = warnings.filter((text) => text.includes(cacheFile));
    assert.equal(aboutFile.length, 1);
    assert.ok(aboutFile[0].includes(reason) && !`${warnings}`.includes('hunter2'), aboutFile[0]);
    if (heals) assert.equal(documentIn(cacheFile).host, 'db-1');
    else assert.equal(readFileSync(cacheFile, 'utf8'), before);
  });
}

test('a file in a read-only directory is ignored, because it may be outdated', async (t) => {
  const warnings = warningsOf(t);
  const { cacheFile, cluster, open, visit } = await startFolder(t, stored);
  await visit({ cacheFile });
  // Permissions don't apply to root, so simulate the error.
  const access = t.mock.method(fs, 'accessSync', () => {
    throw new Error('EROFS: read-only file system');
  });
  syncBuiltinESMExports();
  t.after(() => {
    access.mock.restore();
    syncBuiltinESMExports();
  });
  cluster.members[0].kill();
  await assert.rejects(open({ cacheFile }), { code: 'unavailable' });
  assert.match(`${warnings}`, /ignoring its cache file .*EROFS/);
});

test('failing writes cause one warning, hold up no update, and resume', async (t) => {
  const warnings = warningsOf(t);
  const { directory, open, put } = await startFolder(t, stored);
  const cacheFile = join(directory, 'gone', 'app.cache');
  const live = await open({ cacheFile });
  while (!fs.existsSync(cacheFile)) await sleep(5);
  rmSync(join(directory, 'gone'), { recursive: true });
  writeFileSync(join(directory, 'gone'), 'in the way');
  for (const host of ['db-2', 'db-3']) {
    await put({ host });
    assert.equal(live.value.host, host);
    while (warnings.length === 0) await sleep(5);
  }
  await sleep(50);
  rmSync(join(directory, 'gone'));
  await put({ host: 'db-4' });
  await live[Symbol.asyncDispose]();
  assert.deepEqual([documentIn(cacheFile).host, warnings.length], ['db-4', 1]);
});

test('locks and leased keys in the folder do not rewrite the file', async (t) => {
  const { cacheFile, cluster, root, settle, visit } = await startFolder(t, stored);
  await visit({ cacheFile });
  const before = statSync(cacheFile).ino;
  const session = await cluster.advanceUntil(Session.open(root));
  await settle(root.put('app/holder', 'web-1', { lease: session.leaseId }));
  await visit({ cacheFile });
  assert.equal(statSync(cacheFile).ino, before);
});

test('a folder that has always been empty is saved too', async (t) => {
  warningsOf(t);
  const { cacheFile, put, visit } = await startFolder(t);
  const { value } = await visit({ schema, cacheFile });
  await put({ wait: 'soon' });
  assert.deepEqual(await visit({ schema, cacheFile }), { value, staleReason: 'invalid' });
});

test('the file is up to date when open resolves, so that a script can exit', async (t) => {
  const { cacheFile, cluster, put } = await startFolder(t, stored);
  for (const host of ['db-2', 'db-3']) {
    await put({ host });
    const opening = LiveDocument.open(cluster.client(), 'app/', { cacheFile });
    const saved = await cluster.advanceUntil(opening.then(() => documentIn(cacheFile)));
    await (await opening)[Symbol.asyncDispose]();
    assert.deepEqual([saved.host, statSync(cacheFile).mode & 0o777], [host, 0o600]);
  }
});
