import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pause } from '@lockstep/client';
import { systemClock } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { FakeClock } from '../../../client/test/support/fake-clock.ts';
import { warningsOf } from '../../../test/support/warnings.ts';
import { CacheFileWriter } from '../src/live-document/cache-file-writer-node.ts';
import { startFolder } from './support/documents.ts';
import { failingRenames } from './support/failing-renames.ts';

/** Returns a writer whose file holds "1", and which has just failed to write "2". */
async function startBehind(t, code = 'EPERM') {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-cache-retries-'));
  const path = join(directory, 'app.cache');
  const [clock, renames, errors] = [new FakeClock(), failingRenames(t, path), []];
  const events = { written() {}, failed: (error) => errors.push(error.code) };
  const writer = new CacheFileWriter(path, events, (ms, run) => clock.after(ms, run));
  t.after(() => {
    writer.close();
    rmSync(directory, { recursive: true });
  });
  const write = (content) => {
    writer.write({ content });
    return writer.settled();
  };
  const advance = async (ms) => {
    for (let left = ms; left > 0; left -= 50) {
      clock.advance(50);
      await writer.settled();
    }
  };
  await write('1');
  renames.code = code;
  await write('2');
  const read = () => readFileSync(path, 'utf8');
  return { directory, path, clock, renames, errors, writer, write, advance, read };
}

test('a file that is in use for a second catches up without a warning', async (t) => {
  const { directory, clock, renames, errors, advance, read } = await startBehind(t);
  await advance(1_000);
  assert.equal(read(), '1');
  renames.code = undefined;
  await advance(1_000);
  assert.deepEqual([read(), errors, clock.timers], ['2', [], 0]);
  assert.deepEqual(readdirSync(directory), ['app.cache']);
});

test('a rename that keeps failing is reported, and retried less often until it works', async (t) => {
  const { renames, errors, advance, read } = await startBehind(t, 'EBUSY');
  await advance(1_550);
  assert.deepEqual(errors, ['EBUSY']);
  await advance(300_000);
  assert.ok(renames.failures < 25, `${renames.failures} attempts`);
  renames.code = undefined;
  await advance(30_000);
  assert.equal(read(), '2');
});

for (const code of ['ENOSPC', 'EDQUOT', 'EROFS']) {
  test(`${code} is reported immediately, and retried too`, async (t) => {
    const { renames, errors, advance, read } = await startBehind(t, code);
    assert.deepEqual(errors, [code]);
    renames.code = undefined;
    await advance(50);
    assert.equal(read(), '2');
  });
}

test('frequent changes neither hasten nor postpone the warning', async (t) => {
  const { errors, write, advance } = await startBehind(t);
  for (let ms = 0; ms < 1_550; ms += 50) {
    await write(`at ${ms}`);
    assert.deepEqual(errors, []);
    await advance(50);
  }
  assert.deepEqual(errors, ['EPERM']);
});

test('each new failure gets the same patience', async (t) => {
  const { renames, errors, write, advance, read } = await startBehind(t);
  for (const content of ['3', '4', '5']) {
    renames.code = 'EPERM';
    await write(content);
    await advance(500);
    renames.code = undefined;
    await advance(500);
    assert.deepEqual([read(), errors], [content, []]);
  }
});

test('a retry never brings back an older update', async (t) => {
  for (const content of ['3', '1']) {
    const { clock, renames, writer, advance, read } = await startBehind(t);
    renames.code = undefined;
    writer.write({ content });
    // The timer fires while that write is in progress.
    await Promise.resolve();
    await advance(100);
    assert.deepEqual([read(), clock.timers], [content, 0]);
  }
});

test('a retry is dropped if another process has replaced the file', async (t) => {
  const { path, clock, renames, errors, write, advance, read } = await startBehind(t);
  writeFileSync(path, 'other');
  renames.code = undefined;
  await advance(50);
  assert.deepEqual([read(), errors, clock.timers], ['other', [], 0]);
  await write('2');
  assert.equal(read(), '2', 'a new save is no retry');
});

for (const [what, change] of Object.entries({
  'the file was deleted': ({ path }) => rmSync(path),
  'its directory was deleted': ({ directory }) => rmSync(directory, { recursive: true }),
  'its mode was changed': ({ path }) => chmodSync(path, 0o640),
  'another process wrote before the failure': async ({ path, write }) => {
    writeFileSync(path, 'other');
    await write('1.5');
    await write('2');
  },
})) {
  test(`a retry goes ahead if ${what}`, async (t) => {
    const setup = await startBehind(t);
    await change(setup);
    setup.renames.code = undefined;
    await setup.advance(50);
    assert.equal(setup.read(), '2');
  });
}

test('a failed rename needs no retry if another replica has written the same update', async (t) => {
  const { path, clock, errors, writer, write } = await startBehind(t);
  writeFileSync(path, '3');
  await write('3');
  assert.equal(clock.timers, 0);
  writer.close();
  assert.deepEqual(errors, []);
});

for (const [what, change, expected] of [
  ['reports a file that stays behind', () => {}, ['1', ['EPERM']]],
  ['saves to a file that is free again', ({ renames }) => delete renames.code, ['2', []]],
  ["leaves another process's file", ({ path }) => writeFileSync(path, 'other'), ['other', []]],
]) {
  test(`closing cancels the retry and immediately ${what}`, async (t) => {
    const setup = await startBehind(t);
    change(setup);
    setup.writer.close();
    assert.deepEqual([setup.read(), setup.errors, setup.clock.timers], [...expected, 0]);
    assert.deepEqual(readdirSync(setup.directory), ['app.cache']);
  });
}

test('a write that fails during closing is reported and not retried', async (t) => {
  const { clock, errors, writer, write } = await startBehind(t);
  const writing = write('3');
  writer.close();
  await writing;
  assert.deepEqual([errors.at(-1), clock.timers], ['EPERM', 0]);
});

test('an exit reports a failure that was still being retried', async (t) => {
  const before = process.listeners('exit');
  const { errors } = await startBehind(t);
  const [onExit, ...others] = process.listeners('exit').filter((one) => !before.includes(one));
  onExit();
  assert.deepEqual([errors, others, process.listeners('exit')], [['EPERM'], [], before]);
});

/** Lets real file I/O progress, which the cluster's virtual time doesn't wait for. */
async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await pause(systemClock, 5);
}

async function openBehind(t) {
  const warnings = warningsOf(t);
  // The warning on closing bypasses `emitWarning`, because the process may exit right away.
  const { emit } = process;
  t.mock.method(process, 'emit', (name, ...args) =>
    name === 'warning' ? warnings.push(args[0].message) : emit.call(process, name, ...args),
  );
  const { cacheFile, cluster, put } = await startFolder(t, { host: 'db-1' });
  const client = cluster.client();
  const live = await cluster.advanceUntil(LiveDocument.open(client, 'app/', { cacheFile }));
  const renames = failingRenames(t, cacheFile);
  renames.code = 'EPERM';
  await put({ host: 'db-2' });
  await until(() => renames.failures > 1);
  const saved = () => JSON.parse(readFileSync(cacheFile, 'utf8')).document.host;
  return { client, live, renames, warnings, saved };
}

test("a document's file catches up without another change", async (t) => {
  const { live, renames, warnings, saved } = await openBehind(t);
  renames.code = undefined;
  await until(() => saved() === 'db-2');
  await live[Symbol.asyncDispose]();
  assert.deepEqual(warnings, []);
});

test('retries keep no process alive', async (t) => {
  const { path, writer } = await startBehind(t);
  writer.close();
  const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout');
  const real = new CacheFileWriter(path, { written() {}, failed() {} });
  const before = timers().length;
  real.write({ content: '3' });
  await real.settled();
  const after = timers().length;
  real.close();
  assert.ok(after <= before, `${after - before} new timers`);
});

for (const [what, close] of Object.entries({
  'a document': ({ live }) => live.close(),
  'its client': ({ client }) => client.close(),
})) {
  test(`closing ${what} warns once if the file is behind`, async (t) => {
    const setup = await openBehind(t);
    await close(setup);
    assert.equal(setup.warnings.length, 1, 'the process may exit now');
    assert.ok(setup.renames.failures < 6, 'the retries ran out first');
    await setup.live[Symbol.asyncDispose]();
    assert.deepEqual([setup.saved(), setup.warnings.length], ['db-1', 1], `${setup.warnings}`);
    assert.match(setup.warnings[0], /app\.cache: it cannot be updated: EPERM/);
  });
}
