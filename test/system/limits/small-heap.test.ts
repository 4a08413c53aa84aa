import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, Maintenance } from '@lockstep/client';
import { http, Program, until } from '../../support/processes/processes.ts';
import { planMembers, serveArguments } from '../../support/processes/real-cluster.ts';

test('a member with a heap of 128 MB survives a full quota and the way out of it', async (t) => {
  const [plan] = await planMembers(1, []);
  assert.ok(plan !== undefined);
  const variables = { NODE_OPTIONS: '--max-old-space-size=128' };
  const start = async (): Promise<Program> => {
    const program = new Program(serveArguments(plan), { variables });
    t.after(() => program.kill('SIGKILL'));
    await program.said(/"event":"ready"/);
    return program;
  };
  const first = await start();
  const client = new Client({ endpoints: [plan.clientAddress] });
  t.after(() => client.close());
  const value = 'x'.repeat(1_000_000);
  const fill = async (): Promise<void> => {
    for (let at = 0; ; at++) await client.put(`big/${at}`, value);
  };
  await assert.rejects(fill(), { code: 'no_space' });
  const { body } = await http(plan.clientAddress, '/metrics');
  const [live = 0, limit = 0] = ['live', 'limit'].map(
    (name) =>
      Number(new RegExp(`^lockstep_heap_${name}_bytes (.+)`, 'm').exec(body)?.[1]) / 2 ** 20,
  );
  t.diagnostic(`${live.toFixed()} MiB are live at a full quota`);
  assert.equal(limit, 128);
  assert.ok(live > 0 && live < 0.8 * limit, `${live} MiB would raise LockstepHeap`);
  first.kill('SIGTERM');
  await first.ended();

  const second = await start();
  await client.delete({ prefix: 'big/' });
  const { header } = await new Maintenance(client).status();
  await client.compact(header.revision);
  await until('the alarm is cleared', async () => {
    await client.put('small', '');
    return true;
  });
  for (let at = 0; at < 1_000; at++) await client.put(`small/${at}`, 'value');
  assert.equal(second.exit, undefined, second.describe());
});
