import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Client, type ClientOptions, InvalidError, Session } from '@lockstep/client';
import { connect, startMember } from '../../test/support/clients.ts';

function warningsOf(t: TestContext): string[] {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => {
    warnings.push(text);
  });
  return warnings;
}

test('an unknown option causes one warning, with the nearest name, and is ignored', async (t) => {
  const warnings = warningsOf(t);
  const client = connect(t, await startMember(t));
  const typo = { endpoint: '127.0.0.1:1', hosts: 'a', auth: undefined, other: undefined };
  for (let count = 0; count < 2; count++) {
    await new Client(typo as ClientOptions).close();
    await (await Session.open(client, { tll: 20 } as object)).close();
    await client.leases.grant({ ttl: 20, keys: true } as { ttl: number });
  }
  assert.equal(warnings.length, 4);
  assert.equal(warnings[0], 'new Client() has no option "endpoint"; did you mean endpoints?');
  assert.match(
    warnings[1] ?? '',
    /^new Client\(\) has no option "hosts"; valid options are endpoints, tls, /,
  );
  assert.equal(warnings[2], 'Session.open() has no option "tll"; did you mean ttl?');
  assert.equal(warnings[3], 'leases.grant() has no option "keys"; valid options are ttl, id');
});

test('a ttl that looks like milliseconds causes one warning', async (t) => {
  const warnings = warningsOf(t);
  const client = connect(t, await startMember(t));
  for (const ttl of [3_000, 3_601, 10_000, 20_000]) {
    await (await Session.open(client, { ttl })).close();
  }
  assert.deepEqual(warnings, [
    'ttl is 10000 seconds (2.8 hours); if you meant 10000 milliseconds, use 10',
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

test('an unknown field of a transaction causes a warning', async (t) => {
  const warnings = warningsOf(t);
  const client = connect(t, await startMember(t));
  await client.txn({ sucess: [] } as object);
  assert.deepEqual(warnings, ['txn() has no option "sucess"; did you mean success?']);
});
