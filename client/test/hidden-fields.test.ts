import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecs, Space } from '@lockstep/client';
import { z } from 'zod';
import { connect, startMember } from '../../test/support/members/clients.ts';

const flag = z.object({
  on: z.boolean(),
  db: z.object({ port: z.number() }).optional(),
  rules: z.array(z.object({ id: z.number() })).optional(),
});
const renamed = z
  .object({ on: z.boolean().optional(), enabled: z.boolean().optional() })
  .transform(({ on, enabled }) => ({ on: enabled ?? on }));
const lenient = z.object({
  on: z.boolean(),
  mode: z.enum(['all', 'none']).catch('all'),
  limit: z.coerce.number().default(1),
  db: z.object({ host: z.string().default('localhost'), port: z.number().default(1) }).prefault({}),
});
const custom = {
  encode: JSON.stringify,
  decode: (bytes) => ({ on: JSON.parse(Buffer.from(bytes)).on }),
};
const enable = (value) => ({ ...value, on: true });
const removeDb = (value) => Object.assign(value, { db: undefined });

const cases = {
  'keeps hidden fields exactly': {
    stored: '{"on":false,"db":{"port":1,"id":76561197980428154},"__proto__":["staff"]}',
    result: '{"on":true,"db":{"port":1,"id":76561197980428154},"__proto__":["staff"]}',
  },
  'removes a known field': {
    change: removeDb,
    stored: '{"on":false,"db":{"port":1,"tls":1},"x":1}',
    result: '{"on":false,"x":1}',
  },
  'lets the callback set a hidden field': {
    change: (value) => ({ ...value, x: 2 }),
    stored: '{"on":false,"x":1}',
    result: '{"on":false,"x":2}',
  },
  'is silent if an array has no hidden fields': {
    stored: '{"on":false,"rules":[{"id":1}]}',
    result: '{"on":true,"rules":[{"id":1}]}',
  },
  'keeps an array that the callback did not change': {
    stored: '{"on":false,"rules":[{"id":76561197980428154,"to":2}]}',
    result: '{"on":true,"rules":[{"id":76561197980428154,"to":2}]}',
  },
  'refuses to drop fields in a changed array': {
    change: (value) => ({ ...value, rules: [{ id: 0 }, ...value.rules] }),
    stored: '{"on":false,"rules":[{"id":1,"to":2}],"x":1}',
    lost: 'rules[].to',
  },
  'keeps an unknown enum value and a coerced one, and writes no defaults': {
    codec: codecs.schema(lenient),
    stored: '{"on":false,"mode":"gradual","limit":"5"}',
    result: '{"on":true,"mode":"gradual","limit":"5"}',
  },
  'writes only the changed field of a default section': {
    codec: codecs.schema(lenient),
    change: (value) => ({ ...value, mode: 'none', db: { ...value.db, port: 2 } }),
    stored: '{"on":false,"mode":"gradual"}',
    result: '{"on":false,"mode":"none","db":{"port":2}}',
  },
  'keeps a whole value that the callback did not change': {
    codec: codecs.schema(lenient.shape.mode),
    change: (value) => value,
    stored: '"gradual"',
    result: '"gradual"',
  },
  'does not transform an untouched field twice': {
    codec: codecs.schema(flag.extend({ wait: z.number().transform((seconds) => seconds * 1000) })),
    stored: '{"on":false,"wait":2}',
    result: '{"on":true,"wait":2}',
  },
  'keeps the digits of numbers without a schema': {
    codec: codecs.json(),
    stored: '{"on":false,"version":1.10}',
    result: '{"on":true,"version":1.10}',
  },
  'refuses to drop a field that would undo the change': {
    codec: codecs.schema(renamed),
    stored: '{"x":1,"enabled":false,"y":2}',
    lost: 'enabled',
  },
  'does not merge for a custom codec': {
    codec: custom,
    stored: '{"on":false,"x":1}',
    lost: 'x',
  },
  'replaces JSON text as given': {
    codec: codecs.text,
    change: () => '{ }',
    stored: '{"x":1}',
    result: '{ }',
  },
};

for (const [name, one] of Object.entries(cases)) {
  test(`modify ${name}`, async (t) => {
    const { codec = codecs.schema(flag), change = enable, stored, result = stored, lost } = one;
    const client = connect(t, await startMember(t));
    await client.put('flags/a', stored);
    const dropped = await new Space(client, 'flags/', codec).modify('a', change).then(
      () => undefined,
      (error) => /would drop "(.*)" from "flags\/a"/.exec(error.message)?.[1] ?? error,
    );
    assert.deepEqual([(await client.get('flags/a')).value, dropped], [result, lost]);
  });
}
