/**
 * Compares sequences of commands by several users with a model. LOCKSTEP_LAW_CASES sets their
 * number.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { readVisibleShape } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { documentOf } from '@lockstep/config/internal';
import * as fc from 'fast-check';
import { lockstep, type Outcome } from '../../support/command.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import {
  commandOf,
  isTree,
  type Moment,
  type Step,
  steps,
  type Tree,
  tree,
  type User,
} from './model.ts';

interface Store {
  readonly root: Client;
  /** True for etcd, which cannot reveal part of a shape. */
  readonly hidesTypes: boolean;
  run(user: User, words: readonly string[], file?: unknown): Promise<Outcome>;
}

const missingPermission = { root: 'nothing', part: 'read', reader: 'readwrite' };
const users = ['root', 'part', 'reader'] as const;

async function withUsers(t: TestContext, address: string): Promise<Store> {
  const options = { endpoints: address, learnEndpoints: false };
  await using first = new Client(options);
  const auth = new Auth(first);
  for (const name of users) {
    await auth.addRole(name);
    await auth.addUser(name, 'secret');
    await auth.grantRole(name, name);
    for (const prefix of ['m/a/', 'm/b/', Buffer.from('\xfflockstep/', 'latin1')])
      await auth.grantPermission(name, 'readwrite', { prefix });
  }
  await auth.grantPermission('reader', 'read', 'm/.lockstep-document');
  await auth.enable();
  const tokens = new Map<User, string>();
  for (const name of users) {
    const body = JSON.stringify({ name, password: 'secret' });
    const response = await fetch(`http://${address}/v1/auth.login`, {
      method: 'POST',
      body,
    });
    tokens.set(name, (await response.json()).token);
  }
  const root = new Client({ ...options, auth: { name: 'root', password: 'secret' } });
  t.after(() => root.close());
  const run: Store['run'] = (user, words, file) =>
    lockstep(
      [...(file ? ['import', '--format=json', '-'] : []), ...words, `--token=${tokens.get(user)}`],
      { env: { LOCKSTEP_ENDPOINTS: address }, input: JSON.stringify(file) },
    );
  return { root, run, hidesTypes: (await readVisibleShape(root, '')) === undefined };
}

async function play(
  store: Store,
  first: Moment['document'],
  sequence: readonly Step[],
): Promise<void> {
  const { root, run } = store;
  const isBlind = (user: User): boolean => user === 'part' && store.hidesTypes;
  const revisions = async (): Promise<string> =>
    (await root.range({ prefix: 'm/' })).kvs.map((kv) => kv.key + kv.modRevision).join();
  await root.delete({ prefix: 'm/' });
  const revisionIn = ({ stdout }: Outcome): number => {
    const answer = JSON.parse(`${stdout}`.trim().split('\n').at(-1) ?? '');
    return Number((answer.header ?? answer).revision);
  };
  const start = await run('root', ['m/', '--yes', '--output=json'], first);
  assert.equal(start.exitCode, 0, start.stderr);
  const past: Moment[] = [{ revision: revisionIn(start), document: first }];
  // Only root can change the order in the whole document.
  const hasOrder = sequence.every(({ user }) => user === 'root');
  let hasPlainWords = false;
  for (const step of sequence) {
    const command = commandOf(step, past);
    if (command === undefined) continue;
    const { words, file, section, other } = command;
    if (step.verb === 'put' && hasPlainWords && (await root.get(words[1]))?.value === 'red')
      continue;
    const before = await revisions();
    const outcome = await run(step.user, [...words, '--output=json'], file);
    const isUndo = words[0] === 'revert';
    const isUncertain =
      !isUndo &&
      (step.user !== 'part' || store.hidesTypes) &&
      outcome.stderr.includes(`ROLE ${missingPermission[step.user]} m/.lockstep-document`);
    if (section === undefined || isUncertain) {
      assert.match(outcome.stderr, /nothing was written/);
      assert.deepEqual([outcome.exitCode, await revisions()], [1, before]);
      continue;
    }
    assert.equal(outcome.exitCode, 0, outcome.stderr);
    if (isUndo && isBlind(step.user) && (await hasNewerTypes(root, words))) {
      // This user cannot see which types the values had, and restores only their bytes.
      const stored = [...(await valuesIn(root, words[1]))].filter(([name]) => !isShape(name));
      assert.deepEqual(Object.fromEntries(stored), Object.fromEntries(storedAs(section)));
      return;
    }
    // This user cannot know that a word must stay text when digits replace it.
    hasPlainWords ||= isBlind(step.user) && !['import', 'put'].includes(step.verb);
    const { a, b } = (past.at(-1) as Moment).document;
    const document = { a: other ?? a, b: other ?? b, [step.at]: section };
    await assertRead(store, document, hasOrder);
    if (before !== (await revisions())) past.push({ revision: revisionIn(outcome), document });
  }
  const { document } = past.at(-1) as Moment;
  const path = join(temporaryDirectory(), 'a.json');
  for (const user of ['reader', 'part'] as const) {
    const { stderr } = await run(user, [
      'files',
      'm/a/',
      path,
      '--format=json',
      '--nested',
      '--once',
    ]);
    const isWarned = stderr.includes('cannot read the type metadata');
    if (isBlind(user) && isWarned) continue;
    assert.ok(!isWarned, stderr);
    assert.deepEqual(JSON.parse(readFileSync(path, 'utf8')), document.a);
  }
  assert.deepEqual(JSON.parse(`${(await run('root', ['export', 'm/'])).stdout}`), document);
}

const isShape = (name: string): boolean => name.endsWith('.lockstep-document');

async function valuesIn(root: Client, prefix: string): Promise<Map<string, string>> {
  const { kvs } = await root.range({ prefix });
  return new Map(kvs.map(({ key, value }) => [key.slice(prefix.length), value]));
}

function storedAs(section: Tree, before = ''): (readonly [string, string])[] {
  return Object.entries(section).flatMap(([name, value]) =>
    isTree(value)
      ? storedAs(value, `${before}${name}/`)
      : [[before + name, typeof value === 'string' ? value : JSON.stringify(value)] as const],
  );
}

/** Returns whether the types of the whole document were written after the target of a revert. */
async function hasNewerTypes(root: Client, words: readonly string[]): Promise<boolean> {
  const [flag, revision] = words[2].split('=');
  const target = Number(revision) - (flag === '--change' ? 1 : 0);
  return (await root.get('m/.lockstep-document')).modRevision > target;
}

/** Reads the document and each of its sections as a folder of its own. */
async function assertRead(
  store: Store,
  expected: unknown,
  hasOrder: boolean,
  folder = 'm/',
): Promise<void> {
  if (!isTree(expected)) return;
  await using live = await LiveDocument.open(store.root, folder);
  assert.deepEqual({ [folder]: live.value }, { [folder]: expected });
  if (hasOrder) assert.equal(JSON.stringify(live.value), JSON.stringify(expected));
  for (const [name, inner] of Object.entries(expected))
    await assertRead(store, inner, hasOrder, `${folder}${name}/`);
}

async function checkSequences(t: TestContext, address: string, numRuns: number): Promise<void> {
  const store = await withUsers(t, address);
  for (const some of [['root'], ['root', 'reader'], users] as const) {
    await t.test(`commands of ${some.join(', ')} keep types and places, or write nothing`, () =>
      fc.assert(
        fc.property(tree, tree, steps(some), (a, b, sequence) => play(store, { a, b }, sequence)),
        { seed: 1, numRuns: Number(process.env.LOCKSTEP_LAW_CASES ?? numRuns) },
      ),
    );
  }
}

test('at a member', async (t) => {
  const cluster = await startCluster(t, 1, []);
  await checkSequences(t, cluster.endpoints[0] ?? '', 20);
});

test('through a gateway', async (t) => {
  const { gateways } = await startGateways(t, { gateways: 1, flags: ['--max-txn-ops=32'] });
  const address = gateways[0]?.address ?? '';
  await t.test('each transaction of a large change has the types of its values', async () => {
    await using client = new Client({ endpoints: address });
    const filled = (count: number, value: unknown): object =>
      Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));
    const env = { LOCKSTEP_ENDPOINTS: address };
    const start = (await client.put('start', '')).header.revision;
    for (const [words, file] of [
      ['import - big/', { a: filled(70, '1') }],
      ['import - big/a/', filled(35, 2)],
      ['import - big/a/', filled(35, { inner: '1' })],
      ['import - big/', { a: filled(70, 2), b: filled(40, '1') }],
      ['copy big/b/ big/a/'],
      ['rename big/a/ big/c/'],
    ] as const) {
      const flags = [...(file ? ['--format=json', '--delete'] : []), '--yes'];
      const { stdout, stderr, exitCode } = await lockstep([...words.split(' '), ...flags], {
        env,
        input: JSON.stringify(file),
      });
      assert.equal(exitCode, 0, stderr);
      assert.match(`${stdout}`, /in \d+ transactions/);
    }
    const end = (await client.range('start')).header.revision;
    for (let revision = start; revision <= end; revision++) {
      const { kvs } = await client.range({ prefix: 'big/' }, { revision });
      const { placed, displaced } = documentOf(new Map(kvs.map(({ key, value }) => [key, value])));
      const wrong = [...placed].filter(([, json]) => json !== '"1"' && json !== '2');
      assert.deepEqual([...wrong, ...displaced], [], `at revision ${revision}`);
    }
  });
  await checkSequences(t, address, 4);
});
