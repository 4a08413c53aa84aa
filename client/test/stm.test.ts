import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AmbiguousError,
  type Client,
  ConflictError,
  codecs,
  DeadlineError,
  InvalidError,
  Session,
  Space,
  stm,
  type Transaction,
} from '@lockstep/client';
import { startCluster } from '../../test/support/contests/contenders.ts';
import { balance, clientsOf, once } from './support/contention.ts';

test('stm() runs the function once when there is no conflict', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  await client.put('a', '10');
  await client.put('b', '5');
  let runs = 0;
  const moved = await stm(client, async (tx) => {
    runs++;
    const [a, b] = await Promise.all([balance(tx, 'a'), balance(tx, 'b')]);
    tx.put('a', String(a - 3));
    tx.put('b', String(b + 3));
    return 3;
  });
  assert.deepEqual([moved, runs], [3, 1]);
  const [a, b] = [await client.get('a'), await client.get('b')];
  assert.deepEqual([a?.value, b?.value], ['7', '8']);
  assert.equal(a?.modRevision, b?.modRevision, 'written at one revision');
});

test('stm() runs once when it reads and writes different keys without a conflict', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  await client.put('a', '1');
  await client.put('b', 'old');
  await client.put('noise', 'newer than both keys');
  for (const isolation of ['serializable-snapshot', 'snapshot'] as const) {
    let runs = 0;
    await stm(
      client,
      async (tx) => {
        runs++;
        tx.put('b', `${await tx.get('a')} by ${isolation}`);
        tx.delete('noise');
      },
      { isolation },
    );
    assert.equal(runs, 1);
    assert.equal((await client.get('b'))?.value, `1 by ${isolation}`);
  }
  assert.equal(await client.get('noise'), undefined);
});

test('all reads of a run return the revision of the first read', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const [client, other] = [cluster.client(), cluster.client()];
  await client.put('a', '1');
  await client.put('b', '1');
  const seen: string[] = [];
  const meanwhile = once(() =>
    stm(other, (tx) => {
      for (const key of ['a', 'b']) tx.put(key, '2');
    }),
  );
  await stm(client, async (tx) => {
    const a = await tx.get('a');
    await meanwhile();
    const list = await tx.list({ from: 'b', to: 'c' });
    seen.push(`${a}${await tx.get('b')}${list[0]?.value}`);
  });
  assert.deepEqual(
    seen,
    ['111'],
    'all values are from one revision, and a read-only run is not repeated',
  );
});

test('stm() retries when a key that was read has changed, and the first run writes nothing', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const [client, other] = [cluster.client(), cluster.client()];
  await client.put('a', '1');
  const meanwhile = once(() => other.put('a', '5'));
  let runs = 0;
  const running = stm(client, async (tx) => {
    const a = await balance(tx, 'a');
    await meanwhile();
    tx.put(`seen-${++runs}`, String(a));
    tx.put('a', String(a + 1));
  });
  await cluster.advanceUntil(running);
  assert.equal((await client.get('a'))?.value, '6');
  assert.equal(await client.get('seen-1'), undefined);
  assert.equal((await client.get('seen-2'))?.value, '5');
});

test('only one of several transactions can create a key that all of them read as missing', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const clients = clientsOf(cluster, 5);
  const taking = clients.map((client, at) =>
    stm(client, async (tx) => {
      if ((await tx.get('owner')) !== undefined) return false;
      tx.put('owner', String(at));
      tx.put(`claim-${at}`, 'mine');
      return true;
    }),
  );
  const taken = await cluster.advanceUntil(Promise.all(taking));
  assert.equal(taken.filter(Boolean).length, 1);
});

test('stm() retries when a key that was read was deleted', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const [client, other] = [cluster.client(), cluster.client()];
  await client.put('a', '1');
  const meanwhile = once(() => other.delete('a'));
  const running = stm(client, async (tx) => {
    const a = await tx.get('a');
    await meanwhile();
    tx.put('b', a ?? 'none');
  });
  await cluster.advanceUntil(running);
  assert.equal((await client.get('b'))?.value, 'none');
});

test('get() and list() include the writes of the same run, in byte order', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  const space = new Space(client, 'app/', codecs.json<{ n: number }>());
  await space.put('b', { n: 1 });
  await space.put('c', { n: 2 });
  await client.put('app0', 'outside');
  await stm(space, async (tx) => {
    const mine = { n: 7 };
    tx.put('a', mine);
    mine.n = 8;
    tx.delete('b');
    // These two keys have the opposite order in UTF-16.
    tx.put('\ufffd', { n: 3 });
    tx.put('😀', { n: 4 });
    assert.deepEqual(await tx.get('a'), { n: 7 }, 'the value at the time of the put');
    assert.equal(await tx.get('b'), undefined);
    const names = async (range?: Parameters<typeof tx.list>[0]) =>
      (await tx.list(range)).map(({ key, value }) => `${key}${value.n}`);
    assert.deepEqual(await names(), ['a7', 'c2', '\ufffd3', '😀4']);
    assert.deepEqual(await names({ from: 'b', to: '😀' }), ['c2', '\ufffd3']);
    assert.deepEqual(await names({ prefix: 'a' }), ['a7']);
    tx.put('a', { n: 9 });
    tx.delete('a');
    assert.equal(await tx.get('a'), undefined, 'the last write of a key is effective');
  });
  assert.deepEqual(
    (await space.list()).map(({ key }) => key),
    ['c', '\ufffd', '😀'],
  );
});

test('stm() does not run the function again when the response to its commit is lost', async (t) => {
  const cluster = await startCluster(t, 3, 11);
  const client = cluster.client();
  await client.put('a', '1');
  const dropped = cluster.dropReplies(1);
  let runs = 0;
  const running = stm(client, async (tx) => {
    runs++;
    tx.put('a', String((await balance(tx, 'a')) + 1));
  });
  await cluster.advanceUntil(running);
  assert.equal(dropped.count, 1);
  assert.equal(runs, 1);
  assert.equal((await client.get('a'))?.value, '2');
});

test('stm() rejects with an AmbiguousError when its commit gets no response before the deadline', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  await client.put('a', '1');
  let runs = 0;
  const running = assert.rejects(
    stm(client, async (tx) => {
      runs++;
      tx.put('a', String((await balance(tx, 'a')) + 1));
      cluster.dropReplies(1_000);
    }),
    AmbiguousError,
  );
  await cluster.advanceUntil(running);
  assert.equal(runs, 1);
});

test('stm() retries when the revision of its reads is compacted, even if the function catches the error', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const [client, other] = [cluster.client(), cluster.client()];
  await client.put('a', '1');
  await client.put('b', '1');
  const meanwhile = once(async () => {
    // Compact without changing the key that was read, so that there is no conflict.
    await other.put('noise', '1');
    const { header } = await other.put('noise', '2');
    await other.compact(header.revision);
  });
  let runs = 0;
  const running = stm(client, async (tx) => {
    runs++;
    const a = await tx.get('a');
    await meanwhile();
    const b = await tx.get('b').catch(() => 'swallowed');
    tx.put('both', `${a}${b}`);
  });
  await cluster.advanceUntil(running);
  assert.equal(runs, 2);
  assert.equal((await client.get('both'))?.value, '11');
});

test('stm() rejects with the error of a read, even if the function catches it', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  await assert.rejects(
    stm(client, async (tx) => {
      await client.close();
      return tx.get('a').catch(() => 'nothing');
    }),
    /the client is closed/,
  );
});

test('stm() rejects with a ConflictError when conflicts last until the deadline or the last retry', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const [client, other] = [cluster.client(), cluster.client()];
  let runs = 0;
  const always = async (tx: Transaction<string>): Promise<void> => {
    runs++;
    tx.put('a', String((await balance(tx, 'a')) + 1));
    await other.put('a', 'theirs');
  };
  const byRetries = assert.rejects(stm(client, always, { retries: 2 }), (error) => {
    assert.ok(error instanceof ConflictError);
    assert.match(error.message, /"a" was written at revision \d+.*ran 3 times/);
    assert.ok(error.modRevision > 1);
    return true;
  });
  await cluster.advanceUntil(byRetries);
  assert.equal(runs, 3);
  const began = cluster.now;
  const byDeadline = assert.rejects(stm(client, always, { timeoutMs: 2_000 }), ConflictError);
  await cluster.advanceUntil(byDeadline);
  assert.ok(cluster.now - began <= 2_000, `${cluster.now - began} ms`);
  await assert.rejects(
    stm(
      client,
      async (tx) => {
        await tx.list({ prefix: 'seats/' });
        await other.put('seats/1', 'late');
        tx.put('b', '1');
      },
      { retries: 0 },
    ),
    /"seats\/1" was written at revision \d+, in a range that had already been read/,
  );
});

test('stm() rejects with an error of the function and writes nothing', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  const failure = new Error('not enough');
  await assert.rejects(
    stm(client, async (tx) => {
      tx.put('a', '1');
      await tx.get('b');
      throw failure;
    }),
    failure,
  );
  assert.equal(await client.get('a'), undefined);
});

test('stm() rejects at its timeout or when its signal aborts, and ignores later writes of the function', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  let kept: Transaction<string> | undefined;
  const hanging = (tx: Transaction<string>): Promise<void> => {
    kept = tx;
    tx.put('a', '1');
    return new Promise(() => {});
  };
  const late = assert.rejects(stm(client, hanging, { timeoutMs: 500 }), DeadlineError);
  await cluster.advanceUntil(late);
  assert.throws(() => kept?.put('a', '2'), /has already finished/);
  const reason = new Error('changed my mind');
  const giveUp = new AbortController();
  const aborted = assert.rejects(stm(client, hanging, { signal: giveUp.signal }), reason);
  await cluster.advance(10);
  giveUp.abort(reason);
  await aborted;
  await assert.rejects(stm(client, hanging, { signal: giveUp.signal }), reason);
  assert.equal(await client.get('a'), undefined);
});

test('stm() rejects nested transactions, late calls and invalid arguments', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  let kept: Transaction<string> | undefined;
  await stm(client, (tx) => {
    kept = tx;
  });
  const ended = /the transaction has already finished: await every call on it/;
  await assert.rejects(kept?.get('a') ?? Promise.resolve(), ended);
  await assert.rejects(kept?.list() ?? Promise.resolve(), ended);
  assert.throws(() => kept?.put('a', '1'), ended);
  assert.throws(() => kept?.delete('a'), ended);
  await assert.rejects(
    // JavaScript callers can do this.
    stm(client, (tx) => stm(tx as unknown as Client, () => {})),
    /cannot be nested/,
  );
  const refused = (run: (tx: Transaction<string>) => unknown, fault: RegExp) =>
    assert.rejects(stm(client, run), (error) => {
      assert.ok(error instanceof InvalidError, String(error));
      assert.match(error.message, fault);
      return true;
    });
  await refused((tx) => tx.get(''), /empty/);
  await refused((tx) => tx.put('\ud800', ''), /an unpaired surrogate/);
  await refused((tx) => {
    for (let at = 0; at < 129; at++) tx.put(`k${at}`, '');
  }, /depends on 0 keys and ranges and writes 129 keys; a transaction allows at most 128/);
  const unknown = { isolation: 'none' as 'snapshot' };
  await assert.rejects(
    stm(client, () => {}, unknown),
    /'serializable-snapshot' or 'snapshot'/,
  );
  await assert.rejects(
    stm(client, () => {}, { timeoutMs: 0 }),
    /positive number/,
  );
  await assert.rejects(
    stm(client, () => {}, { retries: -1 }),
    /0 or more/,
  );
  await client.close();
  await assert.rejects(
    stm(client, (tx) => tx.get('a')),
    /the client is closed/,
  );
});

test('stm() can attach a key to a lease', async (t) => {
  const cluster = await startCluster(t, 1, 11);
  const client = cluster.client();
  const session = await Session.open(client);
  await stm(client, (tx) => tx.put('a', '1', { lease: session.leaseId }));
  assert.equal((await client.get('a'))?.lease, session.leaseId);
  await session.close();
  assert.equal(await client.get('a'), undefined);
});
