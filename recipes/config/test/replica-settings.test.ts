/** Checks every row of the guide's table of which settings a replica uses, and the text below it. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { z } from 'zod';
import { warningCodesOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

const lenient = z
  .object({
    host: z.string().default('localhost'),
    limit: z.number().default(1),
    max: z.number().default(100),
  })
  .refine(({ limit, max }) => limit <= max);
const strict = lenient.safeExtend({ limit: z.number() });
const defaults = { host: 'localhost', limit: 1, max: 100 };
const fallback = { host: 'fallback', limit: 2, max: 200 };
const saved = { host: 'db-1', limit: 3, max: 300 };
const changed = { ...saved, host: 'db-2' };

type Folder = Awaited<ReturnType<typeof startFolder>>;
const deleteFolder = ({ settle, root }: Folder) => settle(root.delete({ prefix: 'app/' }));

const situations: Record<string, { schema?: object; warning?: string; cause(f: Folder): unknown }> =
  {
    'The folder is valid': { cause: ({ put }) => put({ host: 'db-2' }) },
    'A key is invalid': {
      warning: 'LOCKSTEP_INVALID_DOCUMENT',
      cause: ({ put }) => put({ host: 'db-2', limit: '8o' }),
    },
    'A required key is missing': {
      schema: strict,
      warning: 'LOCKSTEP_INVALID_DOCUMENT',
      async cause({ settle, root, put }) {
        await settle(root.delete('app/limit'));
        await put({ host: 'db-2' });
      },
    },
    'The schema rejects the keys as a whole': {
      warning: 'LOCKSTEP_INVALID_DOCUMENT',
      cause: ({ put }) => put({ host: 'db-2', limit: '301' }),
    },
    "The store doesn't respond": {
      warning: 'LOCKSTEP_STALE',
      cause: ({ cluster }) => cluster.members[0].kill(),
    },
    'The folder was deleted, and every key has a default': {
      warning: 'LOCKSTEP_FOLDER_EMPTIED',
      cause: deleteFolder,
    },
    'The folder was deleted, and a key is required': {
      schema: strict,
      warning: 'LOCKSTEP_FOLDER_EMPTIED',
      cause: deleteFolder,
    },
    'The store lost its data': {
      warning: 'LOCKSTEP_DATA_LOST',
      cause({
        cluster: {
          members: [member],
        },
      }) {
        member.kill();
        for (const file of member.disk.list()) member.disk.remove(file);
        member.restart();
      },
    },
    'Access is denied': {
      warning: 'LOCKSTEP_STALE',
      cause({ cluster, denyAccess }) {
        denyAccess();
        cluster.members[0].restart();
      },
    },
  };

/** What each cell means. */
const meanings: Record<string, object> = {
  'the stored values': changed,
  'the last valid document': saved,
  'the last valid document, but `open` throws': saved,
  'the stored values, and the last value of each missing key': saved,
  "the schema's defaults": defaults,
};

/** What a replica without a file starts with, given a fallback. By default, the whole fallback. */
const withoutFile: Record<string, { value: object; needsFallback: boolean }> = {
  'The folder is valid': { value: changed, needsFallback: false },
  'A key is invalid': { value: { ...changed, limit: fallback.limit }, needsFallback: true },
  'A required key is missing': {
    value: { ...changed, limit: fallback.limit },
    needsFallback: true,
  },
  'The folder was deleted, and every key has a default': { value: defaults, needsFallback: false },
  'The store lost its data': { value: defaults, needsFallback: false },
};

const guide = readFileSync(new URL('../../../docs/guide/watch-config.md', import.meta.url), 'utf8');
const rows = (/^\| Situation .*\n.*\n((?:\|.*\n)+)/m.exec(guide)?.[1] ?? '')
  .trim()
  .split('\n')
  .map((line) => line.slice(2, -2).split(' | '));

test('the guide and this test list the same situations', () => {
  assert.deepEqual(
    rows.map(([name]) => name),
    Object.keys(situations),
  );
});

for (const [name, cell, reasonCell] of rows) {
  test(name, async (t) => {
    const { schema = lenient, warning, cause } = situations[name];
    const codes = warningCodesOf(t);
    const folder = await startFolder(t, { host: 'db-1', limit: '3', max: '300' });
    const { cacheFile, cluster, open, visit } = folder;
    await visit({ schema, cacheFile });
    const running = await open({ schema, fallback });
    await cause(folder);
    await cluster.advance(40_000);
    const staleReason = /'(.*)'/.exec(reasonCell)?.[1];
    const expected = { value: meanings[cell], staleReason };
    assert.deepEqual({ value: running.value, staleReason: running.staleReason }, expected);
    assert.deepEqual([running.isStale, codes[0]], [staleReason !== undefined, warning]);
    await running[Symbol.asyncDispose]();

    if (cell.endsWith('`open` throws')) {
      for (const options of [{ cacheFile, fallback }, { cacheFile }, { fallback }, {}])
        await assert.rejects(visit({ schema, ...options }), { code: 'permission_denied' });
      return;
    }
    for (const options of [{ cacheFile, fallback }, { cacheFile }]) {
      codes.length = 0;
      assert.deepEqual(await visit({ schema, ...options }), expected);
      assert.equal(codes.length > 0, warning !== undefined);
    }
    const { value, needsFallback } = withoutFile[name] ?? { value: fallback, needsFallback: true };
    const first = { value, staleReason: needsFallback ? staleReason : undefined };
    assert.deepEqual(await visit({ schema, fallback }), first);
    if (needsFallback) await assert.rejects(visit({ schema }), { code: /undecodable|unavailable/ });
    else assert.deepEqual(await visit({ schema }), first);
  });
}
