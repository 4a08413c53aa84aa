/**
 * Folders and cache files, byte for byte as 1.8 stored them, with the values that its readers got.
 * A service whose settings nobody changed must start with the same values after an upgrade.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import * as v from 'valibot';
import { z } from 'zod';
import { startFolder } from '../../recipes/config/test/support/documents.ts';
import { clientOf, present } from '../support/versions.ts';
import { warningsOf } from '../support/warnings.ts';
import { withRelease } from './with-release.ts';

const types = (shape) => JSON.stringify({ indent: '  ', shape });
const cached = (document) => `{"folders":["app/"],"filled":["app/"],"document":${document}}\n`;

const map = z.record(z.string(), z.boolean());
const withMap = z.object({ limit: z.number(), blocked: map });
const withoutMap = { limit: '5', '.lockstep-document': types({ limit: 0 }) };
const filled = { limit: 5, blocked: {} };

const int64Max = '9223372036854775807';
const limits = { max: int64Max, '.lockstep-document': types({ max: 0 }) };
const rounded = { max: Number(int64Max) };
const longNumbers = Object.entries({
  'z.number()': z.object({ max: z.number() }),
  'z.number().catch()': z.object({ max: z.number().catch(1024) }),
  'an optional number with catch()': z.object({ max: z.number().optional().catch(undefined) }),
  "valibot's fallback": v.object({ max: v.fallback(v.number(), 1024) }),
  'a number or a size such as "10GB"': z.object({ max: z.number().or(z.string()) }),
}).flatMap(([name, schema]) => [
  { name: `a 64-bit limit under ${name}`, keys: limits, schema, value: rounded },
  {
    name: `a cached 64-bit limit under ${name}`,
    file: cached(`{"max":${int64Max}}`),
    schema,
    value: rounded,
  },
]);

/** A case without keys starts during an outage. */
const cases = [
  { name: 'an import that never had the map', keys: withoutMap, schema: withMap, value: filled },
  {
    name: 'an omitted map beside a fallback',
    keys: withoutMap,
    schema: withMap,
    fallback: { limit: 1, blocked: { all: true } },
    value: filled,
  },
  {
    name: 'an omitted map beside a cache file',
    keys: { ...withoutMap, limit: '6' },
    file: cached('{"limit":5,"blocked":{}}'),
    schema: withMap,
    value: { ...filled, limit: 6 },
  },
  {
    name: 'an emptied map that a later import stopped listing',
    keys: { limit: '5', beta: 'true', '.lockstep-document': types({ limit: 0, beta: 0 }) },
    schema: withMap,
    value: filled,
  },
  {
    name: 'an omitted map beside an imported subfolder',
    keys: { limit: '5', 'db/host': 'h', 'db/.lockstep-document': types({ host: 1 }) },
    schema: withMap,
    value: filled,
  },
  {
    name: 'a tenant that put added without its map',
    keys: {
      'a/plan': 'pro',
      'a/flags/x': 'true',
      'b/plan': 'free',
      '.lockstep-document': types({ a: { plan: 1, flags: { x: 0 } } }),
    },
    schema: z.record(z.string(), z.object({ plan: z.string(), flags: map })),
    value: { a: { plan: 'pro', flags: { x: true } }, b: { plan: 'free', flags: {} } },
  },
  ...longNumbers,
  {
    name: 'a 64-bit limit beside a fallback',
    keys: limits,
    schema: z.object({ max: z.number() }),
    fallback: { max: 1024 },
    value: rounded,
  },
  {
    name: 'a 64-bit limit inside a list and a union',
    keys: { list: `[{"max":${int64Max}}]` },
    schema: z.object({ list: z.array(z.union([z.null(), z.object({ max: z.number() })])) }),
    value: { list: [rounded] },
  },
];

function opensEveryCase(version) {
  for (const { name, keys, file, schema, fallback, value } of cases) {
    test(`the ${version.name} version opens ${name}`, async (t) => {
      warningsOf(t);
      const { cluster, cacheFile } = await startFolder(t, keys);
      if (file !== undefined) writeFileSync(cacheFile, file);
      if (keys === undefined) cluster.members[0].kill();
      const client = clientOf(cluster, version);
      t.after(() => client.close({ drainMs: 0 }));
      const opening = version.config.LiveDocument.open(client, 'app/', {
        schema,
        fallback,
        cacheFile,
      });
      await using live = await cluster.advanceUntil(opening);
      assert.deepEqual([live.value, live.staleReason], [value, keys ? undefined : 'unavailable']);
    });
  }
}

opensEveryCase(present);
await withRelease(opensEveryCase);
