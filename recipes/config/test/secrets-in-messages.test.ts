import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { codecs, DecodeError, LiveCache, Space } from '@lockstep/client';
import { type } from 'arktype';
import * as fc from 'fast-check';
import { stdSerializers } from 'pino';
import * as v from 'valibot';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';
import { startFolder } from './support/documents.ts';

function throwing(value: unknown): never {
  throw new Error(`cannot use ${JSON.stringify(value)}`);
}

/** Each schema quotes the value wherever its library allows. */
const schemas = {
  zod: z.object({
    password: z.string(),
    limit: z.number({ error: ({ input }) => `got ${JSON.stringify(input)}` }).optional(),
    url: z.url().optional(),
    mode: z.enum(['all', 'none']).optional(),
    hosts: z.array(z.string().max(3)).optional(),
    parsed: z.unknown().transform(throwing).optional(),
  }),
  valibot: v.object({
    password: v.string(),
    limit: v.optional(v.number()),
    url: v.optional(v.pipe(v.string(), v.url())),
    mode: v.optional(v.picklist(['all', 'none'])),
    hosts: v.optional(v.array(v.pipe(v.string(), v.regex(/^.{0,3}$/)))),
    parsed: v.optional(v.pipe(v.unknown(), v.transform(throwing))),
  }),
  arktype: type({
    password: 'string',
    'limit?': 'number',
    'url?': 'string.url',
    'mode?': "'all' | 'none'",
    'hosts?': '/^.{0,3}$/[]',
    'parsed?': type('unknown').pipe(throwing),
  }),
};

const secrets = fc.stringMatching(/^[QXZ]{3}[A-Z0-9]{8,20}$/);
/** A document in which one field is invalid, and both it and a valid field hold the secret. */
const cases = fc
  .tuple(secrets, fc.constantFrom('limit', 'url', 'mode', 'hosts', 'parsed'), fc.nat(3))
  .map(([secret, field, form]) => {
    const bad = [secret, ` ${secret}`, [secret], { inner: secret }][form];
    return { secret, field, document: { password: secret, [field]: bad } };
  });

/** The ways in which an error ends up in a log. */
function printed(error: Error): string {
  const logged = JSON.stringify([error, stdSerializers.err(error)]);
  return `${inspect(error, { depth: null, breakLength: Infinity, compact: true })} ${logged}`;
}

function assertHidden(secret: string, text: string): void {
  const start = secret.slice(0, 5);
  assert.ok(!text.includes(start), text);
  assert.doesNotMatch(text, new RegExp([...Buffer.from(start)].join('\\D+(\\d+":)?')));
}

function errorOf(read: () => unknown): DecodeError {
  try {
    read();
  } catch (error) {
    if (error instanceof DecodeError) return error;
  }
  assert.fail('expected a DecodeError');
}

for (const [library, schema] of Object.entries(schemas)) {
  test(`random: with ${library}, a LiveDocument names the key and hides every value`, async (t) => {
    const warnings = warningsOf(t);
    const { cacheFile, open, put, root, settle, visit } = await startFolder(t);
    const property = fc.property(cases, async ({ secret, field, document }) => {
      await put({ password: secret });
      const running = await open({ schema });
      warnings.length = 0;
      await put({ [field]: JSON.stringify(document[field]) });
      const error = await open({ schema }).then(
        () => assert.fail('opened'),
        (error) => error,
      );
      const fallbackError = await open({ schema, fallback: document }).catch((error) => error);
      await visit({ cacheFile });
      await visit({ schema, cacheFile, fallback: { password: '' } });
      assert.equal(warnings.length, 3);
      for (const text of [...warnings, printed(error), printed(fallbackError)])
        assertHidden(secret, text);
      assert.ok(error.issues.length > 0);
      // A transform that throws has no path.
      if (field !== 'parsed') assert.ok(error.message.includes(`"app/${field}"`), error.message);
      running.close();
      await settle(root.delete(`app/${field}`));
    });
    await fc.assert(property, { numRuns: 25, seed: 1 });
  });

  test(`random: with ${library}, a Space and a LiveCache hide values, even in malformed JSON`, async (t) => {
    const { cluster, put, root } = await startFolder(t);
    const space = new Space(root, 'app/', codecs.schema<object>(schema));
    const errors: DecodeError[] = [];
    const onDecodeError = (error: DecodeError) => errors.push(error);
    await cluster.advanceUntil(LiveCache.open(space, { prefix: '' }, { onDecodeError }));
    const property = fc.property(cases, fc.boolean(), async ({ secret, document }, isMalformed) => {
      const json = JSON.stringify(document);
      const text = isMalformed ? json.replace(`"${secret}"`, secret) : json;
      errors.length = 0;
      await put({ web: text });
      const entry = await cluster.advanceUntil(space.get('web'));
      errors.push(
        errorOf(() => entry?.value),
        errorOf(() => space.op.put('web', document)),
      );
      assert.equal(errors.length, 3);
      for (const error of errors) {
        assertHidden(secret, printed(error));
        assert.ok(error.message.includes('"app/web"') && error.issues[0].message !== '');
      }
      assert.equal(Buffer.from(errors[0].bytes ?? []).toString(), text);
    });
    await fc.assert(property, { numRuns: 40, seed: 1 });
  });
}

test("a custom codec's error stays readable as the cause, but is not printed", async (t) => {
  const { cluster, root } = await startFolder(t, { id: 'QXZ12345678' });
  const decode = (bytes: Uint8Array) => BigInt(Buffer.from(bytes).toString());
  const entry = await cluster.advanceUntil(
    new Space(root, 'app/', { encode: String, decode }).get('id'),
  );
  const error = errorOf(() => entry?.value);
  assertHidden('QXZ12345678', inspect(error));
  assert.ok(error.cause instanceof SyntaxError);
  assert.match(error.issues[0].message, /QXZ12345678/);
});
