/**
 * The laws of docs/guide/config-files.md and docs/extras/folders.md, at a member and through a
 * gateway before an etcd. LOCKSTEP_LAW_CASES sets the number of cases of each.
 */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { op } from '@lockstep/client';
import * as fc from 'fast-check';
import { startGateways } from '../../support/gateways/gateways.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { Folders } from './folders.ts';
import { hasYamlReaders, readEnv, YamlReaders } from './readers.ts';
import * as sample from './samples.ts';

type Law = (folders: Folders, yaml: YamlReaders) => fc.Property<unknown>;

const isValue = (key: string): boolean => !key.endsWith('.lockstep-document');

function changedKeys(before: Record<string, number>, after: Record<string, number>): string[] {
  return Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key]);
}

/** Returns a folder that an import and single writes have filled, even with conflicting keys. */
async function filled(
  folders: Folders,
  imported: unknown,
  keys: readonly (readonly [string, string | Uint8Array])[],
): Promise<string> {
  const prefix = folders.fresh();
  if (imported !== null) await folders.import(imported, prefix);
  for (const [name, value] of [...keys, ['z', 'last'] as const])
    await folders.client.txn({ success: [op.put(prefix + name, value)] });
  return prefix;
}

/** Returns the places of all values that are no objects with names. */
function leavesOf(object: Record<string, unknown>): [Record<string, unknown>, string][] {
  return Object.entries(object).flatMap(([name, value]): [Record<string, unknown>, string][] =>
    value?.constructor === Object && Object.keys(value).length > 0
      ? leavesOf(value as Record<string, unknown>)
      : [[object, name]],
  );
}

const someDocument = fc.option(sample.document, { freq: 2 });

const laws: Record<string, Law> = {
  'importing an unchanged export changes nothing': (folders) =>
    fc.property(
      someDocument,
      sample.keys,
      fc.constantFrom('json', 'yaml'),
      async (imported, keys, format) => {
        const prefix = await filled(folders, imported, keys);
        const before = await folders.revisions(prefix);
        await folders.succeed(
          'import',
          folders.file(format, await folders.export(prefix, format)),
          prefix,
          '--delete',
          '--yes',
        );
        assert.deepEqual(await folders.revisions(prefix), before);
      },
    ),

  'changing one value of an export changes that key': (folders) =>
    fc.property(someDocument, sample.keys, fc.nat(9), async (imported, keys, at) => {
      const prefix = await filled(folders, imported, keys);
      const text = await folders.export(prefix, 'json');
      // JSON.parse would change these numbers, too.
      fc.pre(!/1\.10|1e3|-0/.test(text));
      const document = JSON.parse(text);
      const leaves = leavesOf(document);
      const [object = {}, name = ''] = leaves[at % leaves.length] ?? [];
      object[name] = '77';
      const before = await folders.revisions(prefix);
      await folders.import(document, prefix);
      assert.deepEqual(JSON.parse(await folders.export(prefix, 'json')), document);
      const after = await folders.revisions(prefix);
      assert.equal(
        changedKeys(before, after).filter((key) => isValue(key) && key in after).length,
        1,
      );
    }),

  'the export of a JSON file has its content for every reader': (folders, yaml) =>
    fc.property(sample.document, async (document) => {
      const prefix = folders.fresh();
      await folders.import(document, prefix);
      assert.deepEqual(await folders.document(prefix), document);
      assert.deepEqual(await yaml.read(await folders.export(prefix, 'yaml')), [
        { value: document },
        { value: document },
      ]);
    }),

  'each reader sees in the export of a YAML file what it sees in the file': (folders, yaml) =>
    fc.property(sample.yamlFile, async (text) => {
      const readings = await yaml.read(text);
      fc.pre(readings.every(({ error }) => error === undefined) && !/[\u2028]/.test(text));
      const prefix = folders.fresh();
      await folders.succeed('import', folders.file('yaml', text), prefix, '--yes');
      assert.deepEqual(await yaml.read(await folders.export(prefix, 'yaml')), readings);
    }),

  'a .env file is exported as its readers see it, or its line is named': (folders) =>
    fc.property(sample.envFile, async (text) => {
      const prefix = folders.fresh();
      const { stderr } = await folders.run('import', folders.file('env', text), prefix, '--yes');
      if (/line \d/.test(stderr) || text.includes('\r')) return;
      const cwd = temporaryDirectory();
      assert.deepEqual(
        readEnv(await folders.export(prefix, 'env'), ['A'], cwd),
        readEnv(text, ['A'], cwd),
      );
    }),

  'copy and rename keep types, and touch no other key': (folders) =>
    fc.property(
      sample.document,
      sample.document,
      fc.boolean(),
      fc.constantFrom('copy', 'rename'),
      async (source, other, isPart, command) => {
        const prefix = folders.fresh();
        const [from, to] = [`${prefix}web`, `${prefix}db`];
        const target = { own: other };
        if (isPart) await folders.import({ web: source, db: target }, prefix);
        else {
          await folders.import(source, from);
          await folders.import(target, to);
        }
        const { id: lease } = await folders.client.leases.grant({ ttl: 60 });
        await folders.client.put(`${from}/held`, '1', { lease });
        await folders.client.put(`${from}-eu/a`, '1');
        const before = await folders.revisions(prefix);
        await folders.succeed(command, from, to, '--yes');
        assert.deepEqual(await folders.document(to), { ...target, ...source });
        const changed = changedKeys(before, await folders.revisions(prefix));
        assert.deepEqual(
          changed.filter((key) => isValue(key) && /\/(held|web-eu|own)\b/.test(key)),
          [],
        );
      },
    ),

  'a renamed key keeps its type': (folders) =>
    fc.property(sample.document, sample.text, fc.boolean(), async (document, value, isText) => {
      const prefix = folders.fresh();
      const moved = isText ? value : [value];
      await folders.import({ rest: document, old: moved, new: isText ? 5 : 'text' }, prefix);
      await folders.succeed('rename', `${prefix}old`, `${prefix}new`, '--exact', '--yes');
      assert.deepEqual(await folders.document(prefix), { rest: document, new: moved });
    }),

  'revert gives the earlier document, and touches no other key': (folders) =>
    fc.property(sample.document, sample.document, fc.boolean(), async (earlier, later, isPart) => {
      const prefix = folders.fresh();
      const web = `${prefix}web`;
      const write = (document: unknown): Promise<string> =>
        isPart
          ? folders.import({ web: document }, prefix, '--delete')
          : folders.import(document, web, '--delete');
      await write(earlier);
      const revision = await folders.revision();
      await write(later);
      const { id: lease } = await folders.client.leases.grant({ ttl: 60 });
      await folders.client.put(`${web}/held`, '1', { lease });
      await folders.client.put(`${web}-eu/a`, '1');
      const before = await folders.revisions(prefix);
      await folders.succeed('revert', web, '--rev', `${revision}`, '--yes');
      assert.deepEqual(await folders.document(web), earlier);
      assert.deepEqual(
        changedKeys(before, await folders.revisions(prefix)).filter((key) =>
          /\/(held|web-eu)/.test(key),
        ),
        [],
      );
    }),

  'the printed undo takes back one change, and keeps a later one': (folders) =>
    fc.property(sample.document, sample.document, async (earlier, later) => {
      const prefix = folders.fresh();
      await folders.import({ a: earlier }, prefix);
      const [, undo] =
        /to undo: lockstep (.*)/.exec(await folders.import({ a: later }, prefix, '--delete')) ?? [];
      if (undo === undefined) return;
      await folders.import({ pin: '1234' }, prefix, '--merge');
      await folders.succeed(...harmless(undo).split(' '), '--yes');
      assert.deepEqual(await folders.document(prefix), { a: earlier, pin: '1234' });
    }),

  'of two imports at once, one wins whole': (folders) =>
    fc.property(
      fc.array(
        fc.dictionary(fc.constantFrom('a', 'b', 'c'), fc.nat(1), {
          minKeys: 1,
          noNullPrototype: true,
        }),
        { minLength: 3, maxLength: 3 },
      ),
      async ([first, ...both]) => {
        const prefix = folders.fresh();
        await folders.import(first, prefix);
        const outcomes = await Promise.all(
          both.map((one) =>
            folders.run(
              'import',
              folders.file('json', JSON.stringify(one)),
              prefix,
              '--delete',
              '--yes',
            ),
          ),
        );
        const stored = await folders.document(prefix);
        assert.ok(
          both.some((one, at) => outcomes[at]?.exitCode === 0 && isDeepStrictEqual(one, stored)),
          JSON.stringify(stored),
        );
      },
    ),

  'text stays text in whatever reads an export': (folders, yaml) =>
    fc.property(sample.variable, sample.dangerousText, async (name, text) => {
      const prefix = folders.fresh();
      const value = { [name]: text };
      await folders.import(value, prefix);
      assert.deepEqual(await yaml.read(await folders.export(prefix, 'yaml')), [
        { value },
        { value },
      ]);
      const { exitCode, stdout, stderr } = await folders.run('export', prefix, '--format', 'env');
      const cwd = temporaryDirectory();
      const readings = readEnv(`${stdout}`, [name], cwd);
      assert.deepEqual(readdirSync(cwd), []);
      if (exitCode === 0) assert.deepEqual(readings, [value, value]);
      else assert.match(stderr, /cannot write/);
    }),
};

const skip =
  process.env.CI === undefined && !hasYamlReaders() && 'needs python3-yaml and python3-ruamel.yaml';

async function checkLaws(t: TestContext, address: string, numRuns: number): Promise<void> {
  const [folders, yaml] = [new Folders(address), new YamlReaders()];
  t.after(() => yaml.close());
  t.after(() => folders.client.close());
  for (const [name, law] of Object.entries(laws)) {
    await t.test(name, () =>
      fc.assert(law(folders, yaml), {
        seed: 1,
        numRuns: Number(process.env.LOCKSTEP_LAW_CASES ?? numRuns),
      }),
    );
  }
  await t.test('a dry run that passes means that the write would, at any size', async () => {
    for (const count of [119, 120, 125, 128, 300]) {
      const prefix = folders.fresh();
      const document = Object.fromEntries(
        Array.from({ length: count }, (_, at) => [`k${at}`, `${at}`]),
      );
      await folders.succeed(
        'import',
        folders.file('json', JSON.stringify(document)),
        `${prefix}a`,
        '--dry-run',
      );
      await folders.import(document, `${prefix}a`);
      await folders.succeed('rename', `${prefix}a`, `${prefix}b`, '--yes');
      assert.deepEqual(await folders.document(prefix), { b: document });
    }
  });
}

test('at a member', { skip }, async (t) => {
  const cluster = await startCluster(t, 1, []);
  await checkLaws(t, cluster.endpoints[0] ?? '', 15);
});

test('through a gateway', { skip }, async (t) => {
  const { gateways } = await startGateways(t, { gateways: 1 });
  await checkLaws(t, gateways[0]?.address ?? '', 3);
});
