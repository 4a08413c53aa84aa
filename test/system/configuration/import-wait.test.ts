import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { basename } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client } from '@lockstep/client';
import { clientsOf } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { lockstep } from '../../support/command.ts';
import { openApis } from '../../support/members/apis.ts';
import { until } from '../../support/processes/processes.ts';
import { warningsOf } from '../../support/warnings.ts';

const ownName = RegExp.escape(`${basename(process.argv[1])} on ${hostname()}, pid ${process.pid}`);
const schema = z.object({ db: z.object({ pool: z.number().max(50) }), limit: z.number().max(9) });

async function start(t: TestContext) {
  warningsOf(t);
  const { address } = (await openApis(t)).apis;
  const client = new Client({ endpoints: address, learnEndpoints: false });
  t.after(() => client.close({ drainMs: 0 }));
  const run = async (words: string, file?: object) => {
    const options = { env: { LOCKSTEP_ENDPOINTS: address }, input: JSON.stringify(file) };
    const { exitCode, stdout, stderr } = await lockstep(words.split(' '), options);
    return { exitCode, text: stdout + stderr };
  };
  const load = (file: object, folder = 'app/') =>
    run(`import - ${folder} --format=json --delete --yes --wait`, file);
  /** Connects a reader that reports once, and never again. */
  const stuck = async (headers: object) => {
    const socket = new WebSocket(`ws://${address}/v1/ws`, { headers });
    t.after(() => socket.terminate());
    await new Promise((resolve) => socket.once('open', resolve));
    const { revision } = (await client.range('any')).header;
    const send = (method, params) =>
      socket.send(JSON.stringify({ jsonrpc: '2.0', method, params }));
    send('watch.create', { prefix: 'app/' });
    send('watch.report', { readerId: 1, folders: ['app/'], revision, seenRevision: revision });
    await until('it is listed', async () => /stuck|browser/.test((await run('readers app')).text));
    return socket;
  };
  const first = await load({ db: { pool: 10 }, limit: 1 });
  return { address, client, run, load, stuck, first };
}

test('--wait is unconfirmed without readers, and succeeds once they have the change', async (t) => {
  const { client, run, load, first } = await start(t);
  assert.equal(first.exitCode, 6);
  assert.match(first.text, /written at revision.*unconfirmed: no program reads this folder/s);

  await using whole = await LiveDocument.open(client, 'app/', { schema });
  await using _unaffected = await LiveDocument.open(client, 'app/db/');
  for (const limit of [2, 3, 3]) {
    const { exitCode, text } = await load({ db: { pool: 10 }, limit });
    assert.deepEqual([exitCode, whole.value.limit], [0, limit], text);
    assert.match(text, /2 of 2 readers up to date/);
  }
  assert.match((await run('readers app')).text, /app\/db\/ +\d+ +up to date\n2 readers checked/);
  assert.match((await run('clients')).text, new RegExp(`^PROGRAM.*\n${ownName} `));
});

test('a rejected import fails each time, until the printed command undoes it', async (t) => {
  const { client, run, load } = await start(t);
  await using _ = await LiveDocument.open(client, 'app/', { schema });
  const commands = new Set();
  for (let count = 0; count < 2; count++) {
    const { exitCode, text } = await load({ db: { pool: 99 }, limit: 1 });
    assert.equal(exitCode, 5, text);
    assert.match(text, new RegExp(`1 reader rejected app/db/pool:\n {2}${ownName} `));
    commands.add(/To undo th.*: lockstep (.*)/.exec(text)[1]);
  }
  assert.match((await run('readers app')).text, /rejects app\/db\/pool/);
  assert.equal(commands.size, 1);
  assert.equal((await run(`${[...commands][0]} --yes`)).exitCode, 0);
  assert.equal((await load({ db: { pool: 10 }, limit: 1 })).exitCode, 0);
});

test('if a key outside the import is rejected, the undo command is for that key', async (t) => {
  const { client, load } = await start(t);
  await using _ = await LiveDocument.open(client, 'app/', { schema });
  const { revision } = (await client.put('app/limit', '10')).header;
  const { exitCode, text } = await load({ pool: 20 }, 'app/db/');
  assert.equal(exitCode, 5, text);
  assert.match(text, new RegExp(`To undo that: lockstep revert app/ --change ${revision}\\n$`));
});

test('a key that was never set is not blamed on the import', async (t) => {
  const { client, load } = await start(t);
  const fallback = { db: { pool: 1 }, limit: 1 };
  await using _ = await LiveDocument.open(client, 'new/', { schema, fallback });
  const { exitCode, text } = await load({ db: { pool: 2 } }, 'new/');
  assert.equal(exitCode, 5, text);
  assert.match(text, /new\/limit is not set\. To set it: lockstep put new\/limit VALUE\n$/);
});

test('a browser is not awaited, and a reader that leaves without the change is unconfirmed', async (t) => {
  const { address, client, load, stuck, run } = await start(t);
  await using _ = await LiveDocument.open(client, 'app/');
  const tab = await stuck({ origin: `http://${address}` });
  const { exitCode, text } = await load({ db: { pool: 11 }, limit: 1 });
  assert.equal(exitCode, 0, text);
  assert.match(text, /1 of 1 reader up to date; not waiting for 1 browser/);
  assert.match((await run('readers app')).text, /\nbrowser .* behind\n/);
  tab.close();
  await until('the tab is gone', async () => !/browser/.test((await run('readers app')).text));

  const program = await stuck({ 'user-agent': 'stuck' });
  const loading = load({ db: { pool: 12 }, limit: 1 });
  await until('the import is waiting', async () => {
    const { clients } = await clientsOf(client, 100);
    return clients.some((one) => one.watchCount === 0 && one.ageMs > 1_500);
  });
  program.terminate();
  const left = await loading;
  assert.equal(left.exitCode, 6, left.text);
  assert.match(left.text, /unconfirmed: stuck \(.*\) disconnected before it had the change/);
});

test('a reader that missed a deletion fails an import that writes nothing', async (t) => {
  const { client, load, stuck } = await start(t);
  await stuck({ 'user-agent': 'stuck' });
  const { revision } = (await client.delete('app/limit')).header;
  const { exitCode, text } = await load({ db: { pool: 10 } });
  assert.equal(exitCode, 5, text);
  assert.match(text, /no differences.*did not receive the change in time:\n {2}stuck /s);
  assert.match(text, new RegExp(`lockstep revert app/ --change ${revision}`));
});
