/**
 * The scoreboard for a cache file that meets another store. Data loss and a deliberate move can
 * leave identical keys, so no rule gets every row right. The intended results are model-labelled.
 *
 * A result reads "db pool.min-pool.max staleReason".
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createTestCluster } from '@lockstep/server/testing';
import { z } from 'zod';
import { Folder, row, stateOf } from './scoreboard.ts';
import { Store } from './store.ts';

const pool = z
  .object({ min: z.number().default(1), max: z.number().default(100) })
  .refine(({ min, max }) => min <= max)
  .prefault({});
const lenient = z.object({
  db: z.string().default('localhost'),
  pool,
  unit: z.enum(['days', 'years']).optional(),
});
const requiresDb = lenient.extend({ db: z.string() });

const old = { db: 'old', pool: { min: 10, max: 20 } };
const remembered = 'old 10-20 data-lost';
const describe = (replica) => stateOf(replica, ({ db, pool }) => `${db} ${pool.min}-${pool.max}`);

function storeRow(name, expected, run) {
  row(name, expected, async () => {
    const folder = new Folder(await Store.start());
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-replaced-stores-'));
    try {
      return await run(folder, join(directory, 'app.cache'));
    } finally {
      await folder.stopReplicas();
      await folder.store.cluster.close();
      rmSync(directory, { recursive: true });
    }
  });
}

async function moveTo(folder, options) {
  const cluster = await createTestCluster(options);
  const client = cluster.client();
  await folder.store.cluster.close();
  const change = async (write) => {
    await cluster.advanceUntil(write(client));
    await cluster.advance(100);
  };
  folder.store = { cluster, change };
}

/** Saves `old` in a cache file, changes the store while no replica runs, and starts a replica. */
function restart(name, expected, change, { schema = lenient, beforeStop, afterStart } = {}) {
  storeRow(name, expected, async (folder, cacheFile) => {
    await folder.import(old);
    await folder.open({ schema, cacheFile });
    await folder.put(beforeStop ?? {});
    await folder.stopReplicas();
    await change(folder, cacheFile);
    const replica = await folder.open({ schema, cacheFile });
    await folder.put(afterStart ?? {});
    return describe(replica);
  });
}

const conflict = { 'pool/max': 5 };
const required = { schema: requiresDb };

for (const [id, replace] of Object.entries({
  'same cluster ID': (folder) => folder.store.loseData(),
  'another cluster ID': (folder) => moveTo(folder, { members: 3, seed: 2 }),
})) {
  const add = (name, expected, values, options) => {
    const change = (folder) => replace(folder).then(() => folder.put(values));
    restart(`${name}, ${id}`, expected, change, options);
  };
  add('data loss', remembered, {});
  add('data loss, one put', 'old 10-30 data-lost', { 'pool/max': 30 });
  add('data loss, a conflicting put', remembered, conflict);
  add('data loss, a conflicting put, db required', remembered, conflict, required);
  add('data loss, db and a conflicting put', remembered, { db: 'old', ...conflict }, required);
  const duringTypo = { beforeStop: { unit: 'year' } };
  add('data loss during a typo, one put', remembered, { 'pool/max': 20 }, duringTypo);

  restart(`new store, imported, ${id}`, 'new 1-5', async (folder) => {
    await replace(folder);
    await folder.import({ db: 'new', pool: { max: 5 } });
  });
  add('new store, every key put', 'new 2-5', { db: 'new', pool: { min: 2, max: 5 } });
  // A store that is partly filled by put looks like the rows above, where the file must win.
  const mixed = 'new 10-20 data-lost';
  const moved = { db: 'new', ...conflict };
  const overridden = { intended: 'new 1-5', actual: remembered };
  add('new store, db put', { intended: 'new 1-100', actual: mixed }, { db: 'new' }, required);
  add('new store, conflicting puts', overridden, moved);
  add('new store, conflicting puts, db required', overridden, moved, required);
  const late = { ...required, afterStart: moved };
  add('new store, conflicting puts after the start', { ...overridden, actual: mixed }, {}, late);
}

restart('new store, restored', 'old 1-20', async (folder) => {
  await folder.delete('pool/min');
  await folder.store.restore(await folder.store.backUp());
});
restart('same store, a key deleted', 'old 1-20', (folder) => folder.delete('pool/min'));
restart('same store, a conflicting put', 'old 10-20 invalid', (folder) =>
  folder.put({ db: 'new', ...conflict }),
);
restart(
  'data loss, a conflicting put corrected after a restart',
  'old 10-30 data-lost',
  async (folder, cacheFile) => {
    await folder.store.loseData();
    await folder.put({ db: 'old', ...conflict });
    await folder.open({ schema: requiresDb, cacheFile });
    await folder.stopReplicas();
    await folder.put({ 'pool/max': 30 });
  },
  required,
);

for (const [name, schema, values] of [
  ['a conflicting put', lenient, conflict],
  ['db and a conflicting put', requiresDb, { db: 'old', ...conflict }],
]) {
  storeRow(`data loss under a running replica, ${name}`, remembered, async (folder) => {
    await folder.import(old);
    const running = await folder.open({ schema });
    await folder.store.loseData();
    await folder.put(values);
    return describe(running);
  });
}

// Each new test cluster looks like data loss. It has no history ID during its first seconds.
const leaked = 'old 1-100 data-lost / old 1-7 data-lost';
for (const [name, seeds, ms, actual] of [
  ['one seed', [1, 1, 1], 0, 'old 1-100 data-lost / localhost 1-7'],
  ['one seed, after 5 s', [1, 1, 1], 5_000, leaked],
  ['different seeds', [1, 2, 3], 0, leaked],
]) {
  const expected = { intended: 'localhost 1-100 / localhost 1-7', actual };
  storeRow(`three test clusters share a file, ${name}`, expected, async (folder, cacheFile) => {
    const seen = [];
    for (const [at, values] of [{ db: 'old' }, {}, { 'pool/max': 7 }].entries()) {
      await moveTo(folder, { members: 1, seed: seeds[at] });
      await folder.store.cluster.advance(ms);
      await folder.put(values);
      seen.push(describe(await folder.open({ schema: lenient, cacheFile })));
      await folder.stopReplicas();
    }
    return seen.slice(1).join(' / ');
  });
}
