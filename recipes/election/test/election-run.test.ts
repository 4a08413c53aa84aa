import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClosedError, op, pause, Session } from '@lockstep/client';
import { Election, PeriodicJob, type Term } from '@lockstep/election';
import { LockLostError, Mutex } from '@lockstep/locks';
import { cuttableClient, startCluster } from '../../../test/support/contests/contenders.ts';
import { gate, Observer } from './support/elections.ts';

/** A task that returns when `stop` aborts. */
async function untilStopped(stop: AbortSignal): Promise<void> {
  if (stop.aborted) return;
  await new Promise<void>((resolve) => stop.addEventListener('abort', () => resolve()));
}

test('run campaigns again after a loss, until its signal aborts', async (t) => {
  const cluster = await startCluster(t);
  const client = cluster.client();
  const election = new Election(client, 'boss', { identity: 'a' });
  const end = new AbortController();
  const terms: Term[] = [];
  const running = election.run(
    async (term) => {
      const { signal: stop } = term;
      terms.push(term);
      await untilStopped(stop);
    },
    { signal: end.signal },
  );
  for (let round = 1; round <= 3; round++) {
    await cluster.advance(1_000);
    assert.equal(terms.length, round);
    await client.delete(terms.at(-1)?.key ?? '');
  }
  await cluster.advance(1_000);
  assert.deepEqual(
    terms.map(({ endedBy }) => endedBy),
    ['loss', 'loss', 'loss', undefined],
  );
  end.abort();
  await running;
  assert.equal(terms.at(-1)?.endedBy, 'resign');
  assert.equal(await election.leader(), undefined);
  assert.deepEqual(await client.leases.list(), []);
});

test('run continues after the Raft leader is killed, and after a long outage of the cluster', async (t) => {
  const cluster = await startCluster(t);
  const terms: Term[] = [];
  const errors: unknown[] = [];
  const end = new AbortController();
  t.after(() => end.abort());
  for (const identity of ['a', 'b']) {
    new Election(cluster.client(), 'boss', { identity, ttl: 5 })
      .run(
        async (term) => {
          const { signal: stop } = term;
          terms.push(term);
          await untilStopped(stop);
        },
        { signal: end.signal, onError: (error) => errors.push(error) },
      )
      .catch((error: unknown) => errors.push(error));
  }
  await cluster.advance(1_000);
  assert.equal(terms.length, 1);
  const killed = cluster.leader?.name ?? '';
  cluster.kill(killed);
  await cluster.advance(20_000);
  cluster.restart(killed);
  assert.equal(terms.filter(({ endedBy }) => endedBy === undefined).length, 1);
  for (const { name } of cluster.members) cluster.kill(name);
  await cluster.advance(120_000);
  assert.deepEqual(
    terms.filter(({ endedBy }) => endedBy === undefined),
    [],
  );
  assert.ok(errors.length > 4 && errors.length < 60, `${errors.length} errors were reported`);
  for (const { name } of cluster.members) cluster.restart(name);
  await cluster.advance(30_000);
  const held = terms.filter(({ endedBy }) => endedBy === undefined);
  assert.equal(held.length, 1);
  await held[0]?.txn().do(op.put('x', 'y')).commit();
});

test('run campaigns again only after the task of a lost term has finished', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const election = new Election(client, 'boss', { identity: 'a' });
  const end = new AbortController();
  const [first, second] = [gate(), gate()];
  const gates = [first, second];
  let active = 0;
  const terms: Term[] = [];
  const running = election.run(
    async (term) => {
      active++;
      assert.equal(active, 1, 'two tasks never run at the same time');
      terms.push(term);
      await gates.shift()?.opened;
      active--;
    },
    { signal: end.signal },
  );
  await cluster.advance(100);
  await client.delete(terms[0]?.key ?? '');
  await cluster.advance(30_000);
  assert.equal(terms[0]?.lost.aborted, true);
  assert.deepEqual(await election.candidates(), [], 'no campaign has begun before');
  first.open();
  await cluster.advance(1_000);
  assert.equal(terms.length, 2);
  end.abort();
  await cluster.advance(30_000);
  assert.equal(
    (await election.leader())?.token,
    terms[1]?.token,
    'the term continues until the task has finished',
  );
  second.open();
  await running;
  assert.equal(await election.leader(), undefined);
});

test('run resolves when the task returns, and rejects when the task throws', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const election = new Election(client, 'boss', { identity: 'a' });
  await election.run(() => {});
  assert.equal(await election.leader(), undefined);
  const failure = new Error('no plan');
  await assert.rejects(
    election.run(() => {
      throw failure;
    }),
    failure,
  );
  assert.equal(await election.leader(), undefined, 'resigned despite the error');
  await election.run(async (term) => {
    await term.resign();
  });
  const other = new Election(client, 'boss', { identity: 'b' }).campaign();
  await cluster.advance(10);
  const waits = await other;
  const handing = election.run((term) => term.transferTo('b'));
  await cluster.advance(100);
  const again = new Election(client, 'boss', { identity: 'b' }).campaign();
  await cluster.advance(100);
  await waits.resign();
  await handing;
  assert.equal((await election.leader())?.token, (await again).token);
});

test('run calls onError for an error of the task after a loss, but not for the loss itself', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const election = new Election(client, 'boss');
  const end = new AbortController();
  const told: unknown[] = [];
  const failure = new Error('could not tidy up');
  const endings: ((term: Term) => unknown)[] = [
    () => failure,
    ({ signal: stop }) => stop.reason,
    ({ signal: stop }) => new Error('aborted', { cause: stop.reason }),
    () => new LockLostError('of a guarded write'),
  ];
  const terms: Term[] = [];
  const running = election.run(
    async (term) => {
      const { signal: stop } = term;
      terms.push(term);
      await untilStopped(stop);
      const thrown = endings.shift()?.(term);
      if (thrown !== undefined) throw thrown;
    },
    { signal: end.signal, onError: (error) => told.push(error) },
  );
  for (let round = 0; round < 4; round++) {
    await cluster.advance(1_000);
    await client.delete(terms.at(-1)?.key ?? '');
  }
  await cluster.advance(1_000);
  assert.equal(terms.length, 5);
  assert.deepEqual(told, [failure]);
  endings.push(({ signal: stop }) => stop.reason);
  end.abort(new Error('shutting down'));
  await running;
  assert.deepEqual(told, [failure]);
});

test('a leader’s task gets one argument', async (t) => {
  const cluster = await startCluster(t, 1);
  const counts: number[] = [];
  const running = new Election(cluster.client(), 'boss').run((...given) => {
    counts.push(given.length);
    return pause(cluster.clock, 2_000);
  });
  await cluster.advanceUntil(running);
  assert.deepEqual(counts, [1]);
});

test('run without onError emits process warnings', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const warned: string[] = [];
  t.mock.method(process, 'emitWarning', (warning: string | Error) => {
    warned.push(String(warning));
  });
  const end = new AbortController();
  const terms: Term[] = [];
  const running = new Election(client, 'boss').run(
    async (term) => {
      const { signal: stop } = term;
      terms.push(term);
      await untilStopped(stop);
      if (terms.length === 1) throw new Error('could not tidy up');
    },
    { signal: end.signal },
  );
  await cluster.advance(100);
  await client.delete(terms[0]?.key ?? '');
  await cluster.advance(1_000);
  end.abort();
  await running;
  assert.deepEqual(warned, ['Error: could not tidy up']);
});

test('run with restart never rejects after a loss, with the error of the task as its cause', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const failure = new Error('no plan');
  const running = new Election(client, 'boss').run(
    async ({ key, signal: stop }) => {
      await client.delete(key);
      await untilStopped(stop);
      throw failure;
    },
    { restart: 'never' },
  );
  const rejected = assert.rejects(running, (error) => {
    return error instanceof LockLostError && error.cause === failure;
  });
  await cluster.advance(1_000);
  await rejected;
});

test('run does not wait for its own old key after a loss', async (t) => {
  const cluster = await startCluster(t);
  const { client, cutOff } = cuttableClient(cluster);
  const terms: Term[] = [];
  const end = new AbortController();
  const running = new Election(client, 'boss', { ttl: 60, marginMs: 30_000 }).run(
    async (term) => {
      const { signal: stop } = term;
      terms.push(term);
      await untilStopped(stop);
    },
    { signal: end.signal, onError: () => {} },
  );
  await cluster.advance(100);
  cutOff(true);
  await cluster.advance(31_000);
  assert.equal(terms[0]?.endedBy, 'loss');
  cutOff(false);
  await cluster.advance(15_000);
  assert.equal(terms.length, 2, 'the old lease would have expired 15 seconds later');
  end.abort();
  await running;
});

test('candidates that lose their leases at the same time campaign again at different times', async (t) => {
  const cluster = await startCluster(t, 1);
  const starts: number[] = [];
  for (let at = 0; at < 20; at++) {
    const end = new AbortController();
    t.after(() => end.abort());
    new Election(cluster.client(), `boss-${at}`)
      .run(
        async ({ signal: stop }) => {
          starts.push(cluster.now);
          await untilStopped(stop);
        },
        { signal: end.signal },
      )
      .catch(() => {});
  }
  await cluster.advance(1_000);
  const client = cluster.client();
  starts.length = 0;
  for (const id of await client.leases.list()) await client.leases.revoke(id);
  await cluster.advance(5_000);
  assert.equal(starts.length, 20);
  const spread = Math.max(...starts) - Math.min(...starts);
  assert.ok(spread > 200, `all within ${spread} ms`);
});

test('run refuses invalid options and concurrent calls, and resolves when its client is closed', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const election = new Election(client, 'boss');
  const restart = 'sometimes' as 'always';
  await assert.rejects(
    election.run(() => {}, { restart }),
    /it must be 'always' or 'never'/,
  );
  await assert.rejects(
    new Election(client, 'boss', { marginMs: 60_000 }).run(() => {}),
    /marginMs is 60000/,
  );
  let called = false;
  const signal = AbortSignal.abort();
  await election.run(
    () => {
      called = true;
    },
    { signal },
  );
  assert.equal(called, false);
  const running = election.run(({ signal: stop }) => untilStopped(stop));
  await assert.rejects(
    election.run(() => {}),
    /run\(\) is already active/,
  );
  await cluster.advance(100);
  await client.close();
  await running;
  await assert.rejects(
    election.run(() => {}),
    ClosedError,
  );
});

test('run leaves the queue and resolves when its signal aborts during a campaign', async (t) => {
  const cluster = await startCluster(t, 1);
  const holder = await new Election(cluster.client(), 'boss').campaign();
  const observer = new Observer(t, new Election(cluster.client(), 'boss'));
  const end = new AbortController();
  const client = cluster.client();
  const running = new Election(client, 'boss').run(
    () => {
      throw new Error('never elected');
    },
    { signal: end.signal },
  );
  await cluster.advance(1_000);
  end.abort();
  await running;
  await cluster.advance(10);
  assert.equal((await new Election(client, 'boss').candidates()).length, 1);
  assert.equal(observer.leaders.at(-1)?.token, holder.token);
});

test('campaign continues to wait during an outage that is longer than the request timeout', async (t) => {
  const cluster = await startCluster(t, 1);
  const election = new Election(cluster.client(), 'boss', { ttl: 60 });
  const competitor = new Election(cluster.client(), 'boss', { ttl: 60 });
  const term = await election.campaign();
  const campaigning = competitor.campaign();
  await cluster.advance(100);
  cluster.kill('a');
  await cluster.advance(15_000);
  cluster.restart('a');
  await cluster.advance(5_000);
  await cluster.advanceUntil(term.resign());
  const next = await cluster.advanceUntil(campaigning);
  assert.ok(next.token > term.token);
  await cluster.advanceUntil(next.resign());
});

test('endedBy is loss if the term was lost before transferTo', async (t) => {
  const cluster = await startCluster(t, 1);
  const client = cluster.client();
  const election = new Election(client, 'boss', { identity: 'one' });
  const competitor = new Election(cluster.client(), 'boss', { identity: 'two' });
  const term = await election.campaign();
  const campaigning = competitor.campaign();
  await cluster.advance(50);
  await client.delete(term.key);
  await assert.rejects(term.transferTo('two'), LockLostError);
  assert.equal(term.endedBy, 'loss');
  await (await campaigning).resign();
});

test('run calls onElected and onEnded once per term, and the next leader waits for onEnded', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [cluster.client(), cluster.client()];
  const log: string[] = [];
  const running = new Election(one, 'boss').run({
    onElected: () => void log.push('one elected'),
    onEnded: async () => {
      await pause(one.clock, 2_000);
      log.push('one ended');
    },
  });
  await cluster.advance(100);
  const next = new Election(two, 'boss').campaign().then(() => log.push('two elected'));
  await cluster.advance(1_000);
  await cluster.advanceUntil(Promise.all([one.close(), next, running]));
  assert.deepEqual(log, ['one elected', 'one ended', 'two elected']);
});

test('onEnded is called while onElected is pending, and again when that has settled', async (t) => {
  const cluster = await startCluster(t, 1);
  const one = cluster.client();
  const log: string[] = [];
  const ending = new AbortController();
  const running = new Election(one, 'boss').run(
    {
      onElected: () => pause(one.clock, 5_000).then(() => void log.push('started')),
      onEnded: () => void log.push('ended'),
    },
    { signal: ending.signal },
  );
  await cluster.advance(1_000);
  ending.abort();
  await cluster.advance(100);
  assert.deepEqual(log, ['ended']);
  await cluster.advanceUntil(running);
  assert.deepEqual(log, ['ended', 'started', 'ended']);
});

test('a job and onElected can await the close of their own client', async (t) => {
  const cluster = await startCluster(t, 1);
  const quiet = { onError: () => {} };
  for (const start of [
    (client, task) => new Election(client, 'boss').run({ onElected: task, onEnded: () => {} }),
    (client, task) =>
      new PeriodicJob(client, 'job', { everyMs: 1_000, maxMs: 60_000, task }).run(quiet),
  ]) {
    const client = cluster.client();
    let tookMs: number | undefined;
    const task = async () => {
      await client.get('a');
      const startMs = cluster.now;
      await client.close();
      tookMs = cluster.now - startMs;
    };
    await cluster.advanceUntil(start(client, task));
    assert.equal(tookMs, 0);
  }
});

test('an unknown option is rejected before the campaign', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const election = new Election(client, 'boss');
  await assert.rejects(election.campaign({ timeout: 100 } as object), {
    message: 'election.campaign() has no option "timeout"; did you mean timeoutMs?',
  });
  await assert.rejects(election.run(assert.fail, { restarts: 1 } as object), {
    message: 'election.run() has no option "restarts"; did you mean restart?',
  });
  assert.throws(
    () => new PeriodicJob(client, 'boss', { cron: '@daily', task() {}, timezone: 'UTC' }),
    {
      message: 'new PeriodicJob() has no option "timezone"; did you mean timeZone?',
    },
  );
  assert.throws(() => new Election(client, 'boss', { identify: 'host-1' } as object), {
    message: 'new Election() has no option "identify"; did you mean identity?',
  });
  assert.deepEqual(await client.leases.list(), []);
});

test('a campaign continues while the closing client waits for running work, unless run started it', async (t) => {
  const cluster = await startCluster(t, 1);
  const [one, two] = [cluster.client(), cluster.client()];
  const other = await new Election(two, 'boss').campaign();
  let isOver = false;
  const work = new Mutex(await Session.open(one), 'work').run(async () => {
    await pause(one.clock, 5_000);
    isOver = true;
  });
  const term = new Election(one, 'boss').campaign();
  const run = new Election(one, 'boss').run(() => assert.fail('elected'));
  await cluster.advance(1_000);
  const closed = one.close({ drainMs: 20_000 });
  await cluster.advance(1_000);
  await run;
  await other.resign();
  assert.deepEqual([(await term).lost.aborted, isOver], [false, false]);
  await cluster.advance(5_000);
  await work;
  assert.equal(await (await term).resign(), true, 'the client waits for the end of the term');
  await closed;
});

test('a session in the place of the client is refused, and so is a text in the place of options', async (t) => {
  const client = (await startCluster(t, 1)).client();
  const session = (await Session.open(client)) as never;
  assert.throws(() => new Election(session, 'boss'), {
    message:
      'the first argument of new Election() must be a Client, not a Session: pass session.client',
  });
  const job = { everyMs: 1_000, task: () => {} };
  assert.throws(
    () => new PeriodicJob(session, 'boss', job),
    /new PeriodicJob\(\) must be a Client/,
  );
  assert.throws(() => new Election('boss' as never, 'boss'), /must be a Client$/);
  await assert.rejects(new Election(client, 'boss').campaign('text' as never), {
    message:
      'election.campaign() expected an options object but received a string; valid options are signal, timeoutMs, onQueued',
  });
});

test('two processes that replace each other under one identity are told', async (t) => {
  const cluster = await startCluster(t, 1);
  const end = new AbortController();
  const told: unknown[] = [];
  const join = () =>
    new Election(cluster.client(), 'boss', { identity: 'web', replaceOwn: true }).run(
      ({ signal: stop }) => untilStopped(stop),
      { signal: end.signal, onError: (error) => told.push(error) },
    );
  const running = [join()];
  await cluster.advance(500);
  running.push(join());
  await cluster.advance(10_000);
  end.abort();
  await cluster.advanceUntil(Promise.all(running));
  assert.match(told.join(), /each process has a unique identity/);
});
