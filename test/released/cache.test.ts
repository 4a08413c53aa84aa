import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { cached } from './cache.ts';

function emptyCache(t: TestContext): string {
  const cache = mkdtempSync(join(tmpdir(), 'lockstep-cache-'));
  t.after(() => rmSync(cache, { recursive: true, force: true }));
  return cache;
}

const entry = (file: string, inputs = ['1']) => ({
  name: 'a',
  inputs,
  make: async (folder: string) => writeFileSync(join(folder, file), ''),
});

test('concurrent callers get the same folder, which is created once', async (t) => {
  const cache = emptyCache(t);
  const make = t.mock.fn(entry('whole').make);
  const folders = await Promise.all([1, 2, 3].map(() => cached({ ...entry(''), make }, cache)));
  assert.equal(make.mock.callCount(), 1);
  assert.deepEqual([...new Set(folders.map((folder) => basename(folder)))], readdirSync(cache));
});

test('a folder is made again only for other inputs', async (t) => {
  const cache = emptyCache(t);
  await cached(entry('first'), cache);
  assert.deepEqual(readdirSync(await cached(entry('second'), cache)), ['first']);
  assert.deepEqual(readdirSync(await cached(entry('second', ['2']), cache)), ['second']);
});

test('a failure leaves nothing behind', async (t) => {
  const cache = emptyCache(t);
  const make = async (folder: string) => {
    await entry('half').make(folder);
    throw new Error('no registry');
  };
  await assert.rejects(cached({ ...entry(''), make }, cache), /no registry/);
  assert.deepEqual(readdirSync(cache), []);
});

test('a caller that waits for another process makes the folder when that process is killed', {
  timeout: 60_000,
}, async (t) => {
  const cache = emptyCache(t);
  const program = `
    import { writeFileSync } from 'node:fs';
    import { cached } from ${JSON.stringify(new URL('cache.ts', import.meta.url))};
    const make = (folder) => new Promise(() => {
      writeFileSync(folder + '/half', '');
      console.log('begun');
      process.stdin.resume();
    });
    await cached({ name: 'a', inputs: ['1'], make }, ${JSON.stringify(cache)});`;
  const flags = ['--input-type=module'];
  const child = spawn(process.execPath, [...flags, '--eval', program]);
  t.after(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  const waiting = cached(entry('whole'), cache);
  child.kill('SIGKILL');
  assert.deepEqual(readdirSync(await waiting), ['whole']);
});

test('drafts of earlier days are removed, and a draft of another running build stays', async (t) => {
  const cache = emptyCache(t);
  for (const name of ['draft-old', 'draft-new']) mkdirSync(join(cache, name));
  utimesSync(join(cache, 'draft-old'), 0, 0);
  const folder = await cached(entry('whole'), cache);
  assert.deepEqual(readdirSync(cache).sort(), [basename(folder), 'draft-new']);
});
