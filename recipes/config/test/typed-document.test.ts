import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { LiveDocument } from '@lockstep/config';
import { createTestCluster } from '@lockstep/server/testing';
import { z } from 'zod';
import { warningsOf } from '../../../test/support/warnings.ts';

const schema = z.object({
  port: z.number().default(80),
  tag: z.coerce.string().optional(),
  hosts: z.array(z.string()).optional(),
  url: z
    .string()
    .transform((text) => new URL(text))
    .optional(),
});

async function start(t) {
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const root = cluster.client();
  return {
    cluster,
    warnings: warningsOf(t),
    open: (options) => cluster.advanceUntil(LiveDocument.open(cluster.client(), 'app/', options)),
    async put(name, value) {
      await cluster.advanceUntil(root.put(`app/${name}`, value));
      await cluster.advance(100);
    },
  };
}

test('an invalid update keeps the last valid value, even an unread one, and warns once', async (t) => {
  const { open, put, warnings } = await start(t);
  await put('tag', '7');
  const live = await open({ schema });
  assert.deepEqual(live.value, { port: 80, tag: '7' });
  await put('port', '81');
  await put('port', '8o');
  assert.match(warnings[0], /last valid value .*"app\/port" \(a string\)/);
  const seen = [];
  live.subscribe(() => seen.push({ ...live.value, isStale: live.isStale }));
  await put('tag', '8');
  assert.deepEqual([live.value, live.isStale, warnings.length], [{ port: 81, tag: '7' }, true, 1]);
  await put('port', '82');
  await put('hosts', '[1]');
  assert.match(warnings[1], /"app\/hosts" /);
  await put('url', 'not a URL');
  assert.deepEqual(
    [seen, warnings.length],
    [[false, true].map((isStale) => ({ port: 82, tag: '8', isStale })), 3],
  );
  assert.ok(Object.isFrozen(live.value));
});

test('an invalid folder fails to open unless there is a valid fallback', async (t) => {
  const { open, put } = await start(t);
  await put('port', '8o');
  await assert.rejects(open({ schema }), { name: 'DecodeError', key: 'app/port' });
  await assert.rejects(open({ schema, fallback: { port: 'x' } }), /rejects the fallback: "port"/);
  const live = await open({ schema, fallback: {} });
  assert.deepEqual([live.value, live.isStale], [{ port: 80 }, true]);
  await put('port', '81');
  assert.deepEqual([live.isStale, live.value], [false, { port: 81 }]);
});

for (const stored of [{}, { port: 81 }]) {
  test(`a fallback is used only during an outage, then ${JSON.stringify(stored)}`, async (t) => {
    const { cluster, open, put, warnings } = await start(t);
    if (stored.port) await put('port', '81');
    const fallback = { port: 1 };
    const healthy = await open({ fallback });
    assert.deepEqual([healthy.value, healthy.isStale, warnings], [stored, false, []]);
    healthy.close();
    cluster.members[0].kill();
    await assert.rejects(open({}), { code: 'unavailable' });
    const live = await open({ fallback });
    assert.deepEqual(
      [live.value, live.isStale, Object.isFrozen(fallback)],
      [fallback, true, false],
    );
    assert.match(warnings.join(), /using its fallback/);
    const seen = [];
    live.subscribe(() => seen.push([live.value, live.isStale]));
    cluster.members[0].restart();
    await cluster.advance(15_000);
    assert.deepEqual(seen.at(-1), [stored, false]);
  });
}

test('revisions that arrive together are validated once, and isStale never lags', async (t) => {
  const { cluster, open } = await start(t);
  let validations = 0;
  const live = await open({ schema: schema.refine(() => ++validations) });
  const writer = cluster.client();
  const puts = Array.from({ length: 100 }, (_, port) => writer.put('app/port', `${port}`));
  await cluster.advanceUntil(Promise.all(puts));
  await cluster.advance(100);
  assert.equal(live.value.port, 99);
  assert.ok(validations <= 5, `${validations} validations`);

  const isStale = live.waitFor(live.revision + 1).then(() => live.isStale);
  await cluster.advanceUntil(writer.put('app/port', '8o'));
  assert.equal(await cluster.advanceUntil(isStale), true);
});

test("a listener can read the schema's issues from the warning, which prints none of them", async (t) => {
  const { open, put } = await start(t);
  const emit = t.mock.method(process, 'emitWarning', () => {});
  const checked = schema
    .refine(({ port }) => port > 0, 'too low for hunter2')
    .refine(({ port }) => port < 1000, 'too high for hunter2');
  await open({ schema: checked });
  await put('port', '0');
  await put('port', '1000');
  await put('tag', 'the same problem');
  await put('hosts', '["a",1]');
  const warnings = emit.mock.calls.map((call) => call.arguments[0]);
  assert.deepEqual(
    warnings.map(({ cause }) => [cause.key, cause.issues[0].path.join()]),
    [
      ['app/', ''],
      ['app/', ''],
      ['app/hosts', 'hosts,1'],
    ],
  );
  assert.equal(warnings[1].cause.issues[0].message, 'too high for hunter2');
  assert.deepEqual([warnings[0].name, warnings[0].code], ['Warning', 'LOCKSTEP_INVALID_DOCUMENT']);
  assert.doesNotMatch(inspect(warnings, { depth: null }) + JSON.stringify(warnings), /hunter2/);
});
