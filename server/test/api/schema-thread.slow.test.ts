import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Maintenance, op, pause } from '@lockstep/client';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';

describe('the schemas of a member', () => {
  const member = new MemberWithCli();
  const patient = { timeoutMs: 120_000 };
  const set = async (prefix, schema) => {
    // A new cluster enforces schemas once it has raised its version.
    while ((await new Maintenance(member.client).status()).clusterVersion < 5)
      await pause(member.client.clock, 20);
    await member.client.put(`.lockstep-schema/${prefix}`, JSON.stringify(schema), patient);
  };

  test('other clients are served while a pattern runs into its limit', async () => {
    const { client } = member;
    await set('slow/', { additionalProperties: { pattern: '^(a+)+$' } });
    await client.put('slow/a', 'aaa', patient);
    let isOver = false;
    const refused = assert
      .rejects(client.put('slow/a', `${'a'.repeat(60)}!`, patient), {
        code: 'schema_violation',
        message: /more than 2000 ms of CPU/,
      })
      .finally(() => {
        isOver = true;
      });
    for (let count = 0; count < 20; count++) await client.get('other');
    assert.equal(isOver, false);
    await refused;
    await client.put('slow/a', 'aa', patient);
  });

  test('a folder is written while the checks of its neighbor run into their limit', async () => {
    const { client } = member;
    await set('teams/a/', { additionalProperties: { pattern: '^(a+)+$' } });
    await set('teams/b/', { additionalProperties: { type: 'integer' } });
    let refusals = 0;
    const stop = new AbortController();
    const slow = Array.from({ length: 10 }, (_, at) =>
      client
        .put(`teams/a/${at}`, `${'a'.repeat(60)}!`, { ...patient, signal: stop.signal })
        .catch(() => refusals++),
    );
    for (let count = 0; count < 20; count++) await client.put('teams/b/n', `${count}`, patient);
    assert.ok(refusals < slow.length);
    stop.abort();
  });

  test('a check that finds a billion errors is refused, and the next one runs', async () => {
    // Each level doubles the number of errors.
    const $defs = Object.fromEntries(
      Array.from({ length: 30 }, (_, at) => {
        const next = at === 29 ? { type: 'integer' } : { $ref: `#/$defs/${at + 1}` };
        return [at, { anyOf: [next, next] }];
      }),
    );
    await set('large/', { $defs, additionalProperties: { $ref: '#/$defs/0' } });
    await assert.rejects(member.client.put('large/a', 'x', patient), {
      code: 'schema_violation',
      message: /MiB of memory|ms of CPU time/,
    });
    await set('next/', { additionalProperties: { type: 'integer' } });
    await assert.rejects(member.client.put('next/a', 'x', patient), /must be integer/);
  });

  test('a folder at the limits of size passes', async () => {
    const value = JSON.stringify(Array.from({ length: 40 }, (_, at) => ({ a: at })));
    for (const part of [0, 1]) {
      const success = Array.from({ length: 5_000 }, (_, at) => op.put(`full/${part}-${at}`, value));
      await member.client.txn({ success, large: true }, patient);
    }
    await set('full/', { additionalProperties: { items: { required: ['a'] } } });
    await assert.rejects(member.client.put('full/more', '[]', patient), /is limited to 10000 keys/);
  });
});
