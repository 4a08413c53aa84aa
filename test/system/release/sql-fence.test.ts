/** The guide's fence for a database, with a real PostgreSQL. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { codeOf } from '../manual/blocks.ts';
import { noPatroni, PatroniNode } from './patroni-node.ts';

const [read = '', write = ''] = codeOf('docs/guide/locks.md: Fencing in SQL', 'sql')[0]
  .trim()
  .split('\n');
/** Each order of the two statements of an earlier holder, a, and of the next one, b. */
const orders = ['aabb', 'abab', 'abba', 'baab', 'baba', 'bbaa'];

test('no deposit is lost, however a holder that has lost its lock overlaps with the next', {
  skip: noPatroni,
  timeout: 180_000,
}, async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const [node = assert.fail()] = await PatroniNode.plan(1, endpoints);
  t.after(() => node.stop());
  node.start();
  const create = () =>
    node.sql('create table account (id int, balance int, fence bigint)').then(() => true);
  await until('the database runs', create, { withinMs: 120_000, describe: () => node.describe() });
  const client = new Client({ endpoints });
  t.after(() => client.close());
  for (const [id, order] of orders.entries()) {
    await node.sql(`insert into account values (${id}, 0, 0)`);
    const mutex = new Mutex(client, `account-${id}`);
    const deposited: string[] = [];
    async function* deposit(who: string, token: number) {
      const execute = (statement: string, ...values: number[]) =>
        node.sql(`prepare s as ${statement} execute s(${[token, id, ...values]})`);
      const balance = await execute(read);
      yield;
      if (balance === '') return;
      if ((await execute(write.replace(';', ' returning 1;'), Number(balance) + 10)) === '1')
        deposited.push(who);
    }
    const a = deposit('a', await mutex.run(({ token }) => token));
    const b = deposit('b', await mutex.run(({ token }) => token));
    for (const who of order) await (who === 'a' ? a : b).next();
    assert.ok(deposited.includes('b'), order);
    assert.equal(
      await node.sql(`select balance from account where id = ${id}`),
      String(10 * deposited.length),
      order,
    );
  }
});
