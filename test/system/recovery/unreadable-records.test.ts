/**
 * One record of a lock, an election, a job or a group that cannot be read ends no process, and
 * hides no other record.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LockstepError, pause, Session } from '@lockstep/client';
import { Election, inspectJob, listJobs, PeriodicJob } from '@lockstep/election';
import { Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { Barrier, Countdown, Group } from '@lockstep/rendezvous';
import * as fc from 'fast-check';
import { startCluster } from '../../support/contests/contenders.ts';
import { damage, runs } from '../../support/damage.ts';

/**
 * Each starts a recipe under a name, and returns its readers. `lists` must keep showing two
 * entries.
 */
const recipes = {
  async mutex({ client, sessions, go }) {
    for (const session of sessions) go(new Mutex(session, 'x').acquire());
    const lists = async () => {
      const { holder, waiting } = await new Mutex(client, 'x').inspect();
      return [holder, ...waiting];
    };
    return { lists };
  },
  async 'read/write lock'({ client, sessions, go }) {
    for (const session of sessions) go(new RwLock(session, 'x').read.acquire());
    return { lists: async () => (await new RwLock(client, 'x').inspect()).holders };
  },
  async semaphore({ client, sessions, go }) {
    for (const session of sessions) go(new Semaphore(session, 'x', { limit: 2 }).acquire());
    return { reads: () => new Semaphore(client, 'x', { limit: 2 }).inspect() };
  },
  async election({ client, go }) {
    for (const identity of ['a', 'b']) go(new Election(client, 'x', { identity }).campaign());
    const election = new Election(client, 'x');
    return { lists: () => election.candidates(), reads: () => election.leader() };
  },
  async job({ client, stays, signal }) {
    const task = () => pause(client.clock, 1_500);
    const options = { signal, onError: () => {} };
    stays(new PeriodicJob(client, 'x', { everyMs: 2_000, task }).run(options));
    stays(new PeriodicJob(client, 'y', { cron: '*/2 * * * * *', retries: 1, task }).run(options));
    return { lists: () => listJobs(client), reads: () => inspectJob(client, 'x') };
  },
  async group({ client, sessions, go }) {
    const group = new Group(client, 'x');
    for (const [at, session] of sessions.entries())
      go(group.join({ id: `m${at}`, value: { at }, session }));
    return { lists: () => group.members(), listed: 1 };
  },
  async 'barrier and countdown'({ client, go }) {
    const [barrier, countdown] = [new Barrier(client, 'x'), new Countdown(client, 'y')];
    go(barrier.close().then(() => barrier.wait()));
    go(countdown.start(2).then(() => countdown.wait()));
    return { reads: () => Promise.all([barrier.inspect(), countdown.count()]) };
  },
};

for (const [name, start] of Object.entries(recipes)) {
  test(`the readers of a ${name} survive any damaged record`, async (t) => {
    const cluster = await startCluster(t, 1);
    const client = cluster.client();
    const run = (promise) => cluster.advanceUntil(promise);
    const sessions = await run(Promise.all([Session.open(client), Session.open(client)]));
    const over = new AbortController();
    const faults: unknown[] = [];
    // A call may fail with an error that says why. A loop must continue.
    const go = (promise) =>
      promise.catch((error) => error instanceof LockstepError || faults.push(error));
    const stays = (promise) =>
      promise.catch(String).then((end) => over.signal.aborted || faults.push(end));
    const {
      lists,
      reads,
      listed = 2,
    } = await start({ client, sessions, go, stays, signal: over.signal });
    await cluster.advance(5_000);
    const property = fc.property(damage, async ({ which, apply }) => {
      const { kvs } = await run(client.range({ prefix: '' }));
      const { key, value } = kvs[which % kvs.length];
      const damaged = apply(value);
      await run(client.put(key, damaged, { ignoreLease: true }));
      const what = `${key} ${damaged}`;
      await run(go(Promise.resolve(reads?.())));
      if (lists) assert.ok((await run(lists())).length >= listed, what);
      await cluster.advance(name === 'job' ? 2_500 : 100);
      assert.deepEqual(faults, [], what);
      await run(go(client.put(key, value, { ignoreLease: true })));
    });
    await fc.assert(property, runs(name === 'job' ? 100 : 40)).finally(() => over.abort());
  });
}
