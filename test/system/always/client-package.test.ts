import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { projectWithPacked, run } from '../../support/processes/installed-package.ts';
import { withPrograms } from '../../support/processes/programs.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const client = join(root, 'client');

/**
 * A page fails over, obeys the conditions of writes and warns of unknown options as Node does,
 * which is worth the bytes.
 */
const bundleBytesMax = 24_000;

async function bundled(
  source: string,
  directory = client,
): Promise<{ text: string; gzip: number }> {
  const { outputFiles, warnings } = await build({
    stdin: { contents: source, resolveDir: directory },
    bundle: true,
    minify: true,
    write: false,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    logLevel: 'silent',
  });
  assert.deepEqual(warnings, []);
  const [file] = outputFiles;
  assert.ok(file !== undefined && outputFiles.length === 1);
  return { text: file.text, gzip: gzipSync(file.contents, { level: 9 }).length };
}

describe('the client as a package', { concurrency: 2 }, () => {
  test(`a page that reads, writes and watches loads less than ${bundleBytesMax} bytes`, async (t) => {
    const core = await bundled("export { Client, compare, op } from '@lockstep/client';");
    const whole = await bundled("export * from '@lockstep/client';");
    t.diagnostic(`gzipped: ${core.gzip} bytes, ${whole.gzip} with sessions, caches and spaces`);
    assert.ok(core.gzip < bundleBytesMax, `${core.gzip} bytes`);
    assert.ok(whole.gzip > core.gzip, 'unused exports are left out');
    for (const { text } of [core, whole])
      assert.doesNotMatch(text, /node:|worker_threads|\brequire\(/);
  });

  test('publint finds no fault in the client package', async () => {
    const { messages, pkg } = await publint({ pkgDir: client, strict: true });
    const faults = messages.map((message) =>
      stripVTControlCharacters(formatMessage(message, pkg ?? {}) ?? message.code),
    );
    // The sources are not published. Node reads the `imports` of the nearest package.json, that of
    // dist/cjs too.
    const known = /lockstep-source|dist\/cjs\/package\.json has an "imports" field/;
    assert.deepEqual(
      faults.filter((fault) => !known.test(fault)),
      [],
    );
  });

  test(
    'the packed tarball has types and runs in plain Node outside the repository',
    withPrograms('tar', 'gzip'),
    async () => {
      const project = await projectWithPacked(['client']);
      const program = `
import { type Bytes, Client, codecs, compare, LiveCache, op, Session, Space } from '@lockstep/client';
const client: Client = new Client({ endpoints: '127.0.0.1:1', callTimeoutMs: 50 });
const users = new Space(client, 'users/', codecs.json<{ name: string }>());
const key: Bytes = users.key('1');
async function types(): Promise<string | undefined> {
  const reply = await client.txn().if(compare.missing(key)).do(op.put(key, 'x')).else(op.get(key)).commit();
  // @ts-expect-error The type of the results depends on the branch that ran.
  reply.results[0].kv;
  if (!reply.succeeded) return reply.results[0].kv?.value;
  await using session = await Session.open(client);
  await using cache = await LiveCache.open(users, { prefix: '' });
  // @ts-expect-error The values of this space have another type.
  await users.put('1', 42);
  return cache.get(key)?.value.name ?? session.leaseId;
}
console.log(typeof types, await client.get('a').catch((error: Error) => error.name));
await client.close();
`;
      writeFileSync(join(project, 'program.ts'), program);
      const compiler = join(root, 'node_modules', '.bin', 'tsc');
      // Use only the libraries of a new project: the types of the client must reference all others.
      const options =
        '--module nodenext --target es2022 --lib es2022,dom --strict --exactOptionalPropertyTypes';
      await run(compiler, [...options.split(' '), '--types', '', 'program.ts'], { cwd: project });
      assert.doesNotMatch(readFileSync(join(project, 'program.js'), 'utf8'), /: Client/);
      const { stdout } = await run(process.execPath, ['program.js'], { cwd: project });
      assert.equal(stdout, 'function UnavailableError\n');
      const page = await bundled("export { Client } from '@lockstep/client';", project);
      assert.ok(page.gzip < bundleBytesMax);
    },
  );
});
