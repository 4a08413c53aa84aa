import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import {
  Client,
  type ClientOptions,
  codecs,
  compare,
  InvalidError,
  op,
  Session,
  Space,
} from '@lockstep/client';
import { connect, startMember } from '../../test/support/members/clients.ts';

function warningsOf(t: TestContext): string[] {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => {
    warnings.push(text);
  });
  return warnings;
}

test('an unknown option is rejected, with the nearest name', async (t) => {
  const client = connect(t, await startMember(t));
  await new Client({ auth: undefined, other: undefined } as ClientOptions).close();
  assert.throws(() => new Client({ endpoint: '127.0.0.1:1' } as ClientOptions), {
    message: 'new Client() has no option "endpoint"; did you mean endpoints?',
  });
  assert.throws(() => new Client({ hosts: 'a' } as ClientOptions), {
    message: /^new Client\(\) has no option "hosts"; valid options are endpoints, tls, /,
  });
  await assert.rejects(Session.open(client, { tll: 20 } as object), {
    message: 'Session.open() has no option "tll"; did you mean ttl?',
  });
  await assert.rejects(client.leases.grant({ ttl: 20, keys: true } as { ttl: number }), {
    message: 'leases.grant() has no option "keys"; valid options are ttl, id',
  });
  assert.deepEqual(await client.leases.list(), []);
});

test('a ttl that looks like milliseconds causes one warning', async (t) => {
  const warnings = warningsOf(t);
  const client = connect(t, await startMember(t));
  for (const ttl of [600, 1_800, 3_600, 3_601, 3_000, 10_000]) {
    await (await Session.open(client, { ttl })).close();
  }
  assert.deepEqual(warnings, [
    'ttl is 3000 seconds (50 minutes); if you meant 3000 milliseconds, use 3',
  ]);
});

test('new Client() rejects an endpoint without the name of the option', () => {
  for (const endpoint of ['127.0.0.1:2379', ['127.0.0.1:2379']]) {
    assert.throws(
      () => new Client(endpoint as ClientOptions),
      (error: unknown) => {
        assert.ok(error instanceof InvalidError);
        assert.match(error.message, /new Client\(\{ endpoints: /);
        return true;
      },
    );
  }
});

test('an unknown field of a transaction is rejected', async (t) => {
  const client = connect(t, await startMember(t));
  await assert.rejects(client.txn({ sucess: [] } as object), {
    message: 'txn() has no option "sucess"; did you mean success?',
  });
});

test("Redis's options for put are rejected with their equivalent", async (t) => {
  const client = connect(t, await startMember(t));
  await assert.rejects(
    client.put('a', '1', { NX: true } as object),
    /no option "NX"; .* only if it does not exist, call create\(key, value\)$/,
  );
  await assert.rejects(
    client.put('a', '1', { EX: 10 } as object),
    /no option "EX"; to make a key expire, attach a lease/,
  );
});

test('watch takes keys and options, like range', async (t) => {
  const client = connect(t, await startMember(t));
  for (const key of ['a/0', 'a/1']) await client.put(key, key);
  const space = new Space(client, 'a/', codecs.text);
  for (const [of, keys] of [
    [client, 'a/1'],
    [client, { prefix: 'a/1' }],
    [space, '1'],
    [space, { from: '1' }],
  ]) {
    const stop = new AbortController();
    const events = of.watch(keys, { initial: true, signal: stop.signal })[Symbol.asyncIterator]();
    assert.match(inspect((await events.next()).value), /key: '(a\/)?1',.*value: 'a\/1'/s);
    stop.abort();
    await assert.rejects(events.next(), { name: 'AbortError' });
    assert.throws(() => of.watch(keys, () => {}), /use for await \(const event of watch/);
  }
});

test('common mistakes fail with the right call, and write nothing', async (t) => {
  const client = connect(t, await startMember(t));
  await assert.rejects(client.leases.grant(10), /use leases.grant\(\{ ttl: 10 \}\)/);
  await assert.rejects(client.leases.revoke(), InvalidError);
  await assert.rejects(client.put('a', {}), /JSON.stringify/);
  await assert.rejects(new Space(client, '').put('a', 1), /codecs.json\(\)/);
  const success = [op.put('a', '')];
  for (const request of [success, { compare: compare.exists('a'), success }])
    await assert.rejects(client.txn(request), /compare: \[\.\.\.\]/);
  assert.equal(await client.get('a'), undefined);
});

test('results print with their documented fields, even if they cannot be decoded', async (t) => {
  const client = connect(t, await startMember(t));
  await client.put('a', Uint8Array.of(255));
  assert.match(inspect(await client.get('a')), /^KeyValue \{\s+key: 'a',\s+valueBytes: .*255/);
  assert.match(
    inspect(await new Space(client, '', codecs.json()).get('a')),
    /value: .<DecodeError/,
  );
});

test('awaiting a transaction without commit() throws at the caller', async (t) => {
  const client = connect(t, await startMember(t));
  const txn = (await client.txn()).do(op.put('report', 'done'));
  const careless = async () => await txn;
  await assert.rejects(careless, { name: 'InvalidError', stack: /without commit\(\).*careless/s });
  assert.equal(await client.get('report'), undefined);
  assert.ok((await txn.commit()).succeeded);
});

test('watching a folder as if it were a key explains how to watch a prefix', async (t) => {
  const warnings = warningsOf(t);
  const client = connect(t, await startMember(t));
  assert.throws(
    () => client.watch('config/', { prefix: true } as object),
    /watch\(\{ prefix: 'a\/' \}\)/,
  );
  for (const keys of ['config', { key: 'config/' }, { prefix: 'config/' }])
    client.watch(keys).close();
  assert.deepEqual(warnings, []);
  assert.throws(() => client.watch('config/', { initial: true }), /is ambiguous; pass \{ prefix/);
});
