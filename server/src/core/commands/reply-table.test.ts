import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type OnceOutcome, ReplyTable, type ReplyTableOptions } from './reply-table.ts';

function once(clientId: string, sequence: number, ackedBelow = 1) {
  return { clientId, sequence, ackedBelow };
}

/** Client `a` is registered. */
function tableOf(options: ReplyTableOptions = {}): ReplyTable<string> {
  const table = new ReplyTable<string>(options);
  table.register('a', 1);
  return table;
}

/** Runs a mutation as `Machine` does, and records its reply if it was not run before. */
function send(
  table: ReplyTable<string>,
  mark: ReturnType<typeof once>,
  index: number,
  bytes = 10,
): OnceOutcome<string> {
  const outcome = table.begin(mark, index);
  if (outcome.outcome === 'run') table.record(mark, `reply ${mark.sequence}`, index, bytes);
  return outcome;
}

const run = { outcome: 'run' };
const expired = { outcome: 'refused', code: 'client_expired' };
const evicted = { outcome: 'refused', code: 'reply_evicted' };

test('a mutation runs once, and its recorded reply is returned afterwards', () => {
  const table = tableOf();
  assert.deepEqual(send(table, once('a', 1), 2), run);
  const replay = { outcome: 'replay', reply: 'reply 1', revision: 2 };
  assert.deepEqual(send(table, once('a', 1), 3), replay);
  assert.deepEqual(send(table, once('a', 1), 4), replay);
});

test('a mutation of an unknown client id is refused', () => {
  assert.deepEqual(send(tableOf(), once('b', 1), 2), expired);
});

test('with shares, a user with many clients removes only its own', () => {
  const table = new ReplyTable<string>({ clientsMax: 4 });
  table.register('ada 1', 1, 'ada', { sharesByUser: true });
  table.register('bob 1', 2, 'bob', { sharesByUser: true });
  for (let at = 1; at <= 20; at++) {
    table.register(`eve ${at}`, 2 + at, 'eve', { sharesByUser: true });
  }
  const clients = table.view().map(({ clientId }) => clientId);
  assert.deepEqual(clients, ['ada 1', 'bob 1', 'eve 19', 'eve 20']);
});

test('a mutation can run after a mutation with a higher sequence number', () => {
  const table = tableOf();
  for (const sequence of [3, 1, 2]) assert.deepEqual(send(table, once('a', sequence), 9), run);
  assert.deepEqual(
    table.view()[0]?.replies.map(({ sequence }) => sequence),
    [1, 2, 3],
  );
  for (const sequence of [3, 1, 2]) {
    assert.equal(send(table, once('a', sequence), 9).outcome, 'replay');
  }
});

test('a mutation below the acknowledged sequence number is refused, even if a later request acknowledges less', () => {
  const table = tableOf();
  for (const sequence of [1, 2, 3]) send(table, once('a', sequence), 2);
  assert.deepEqual(send(table, once('a', 4, 3), 3), run);
  assert.deepEqual(send(table, once('a', 2, 1), 4), evicted);
  assert.equal(send(table, once('a', 3, 1), 5).outcome, 'replay');
  assert.equal(table.view()[0]?.ackedBelow, 3);
});

test('a mutation whose reply is too large is recorded with its revision only', () => {
  const table = tableOf({ replyBytesMax: 100 });
  send(table, once('a', 1), 7, 100);
  send(table, once('a', 2), 8, 101);
  assert.equal(send(table, once('a', 1), 9).outcome, 'replay');
  assert.deepEqual(send(table, once('a', 2), 9), { ...evicted, revision: 8 });
  assert.equal(table.bytes, 100);
});

test('a mutation cannot be recorded twice', () => {
  const table = tableOf();
  send(table, once('a', 1), 2);
  assert.throws(() => table.record(once('a', 1), 'again', 3, 1), /run twice/);
  assert.throws(() => table.record(once('b', 1), 'unknown', 3, 1), /of the unknown client/);
});

test('a mutation is refused when too many replies are recorded, and runs after some are acknowledged', () => {
  const table = tableOf({ repliesMax: 2 });
  send(table, once('a', 1), 2);
  send(table, once('a', 2), 2);
  const refused = { outcome: 'refused', code: 'too_many_requests' };
  assert.deepEqual(send(table, once('a', 3), 3), refused);
  assert.equal(send(table, once('a', 2), 4).outcome, 'replay');
  assert.deepEqual(send(table, once('a', 3, 2), 5), run);
});

test('the default limits of recorded replies match the protocol', () => {
  const table = tableOf();
  for (let sequence = 1; sequence <= 256; sequence++) send(table, once('a', sequence), 2);
  assert.equal(send(table, once('a', 257), 3).outcome, 'refused');
  assert.deepEqual(send(table, once('a', 257, 257), 3, 16 * 1024), run);
  assert.deepEqual(send(table, once('a', 258, 257), 3, 16 * 1024 + 1), run);
  assert.equal(send(table, once('a', 257, 257), 4).outcome, 'replay');
  assert.equal(send(table, once('a', 258, 257), 4).outcome, 'refused');
  for (let at = 1; at < 10_000; at++) table.register(`client ${at}`, 5);
  assert.equal(table.size, 10_000);
  assert.equal(send(table, once('a', 257, 257), 6).outcome, 'replay');
  table.register('one more', 7);
  assert.equal(table.size, 10_000);
  assert.deepEqual(send(table, once('client 1', 1), 8), expired);
});

test('replies over the total size limit are recorded with their revision only', () => {
  const table = tableOf({ bytesMax: 25 });
  for (const sequence of [1, 2, 3]) send(table, once('a', sequence), 2);
  assert.deepEqual(send(table, once('a', 3), 3), { ...evicted, revision: 2 });
  send(table, once('a', 4, 2), 4);
  assert.equal(send(table, once('a', 4, 2), 5).outcome, 'replay');
  assert.equal(table.bytes, 20);
  table.register('a', 6);
  assert.equal(table.bytes, 20);
});

test('every mutation counts as activity of its client, including refused and replayed ones', () => {
  const table = new ReplyTable<string>({ clientsMax: 3, repliesMax: 1 });
  for (const [at, clientId] of ['a', 'b', 'c'].entries()) table.register(clientId, at);
  send(table, once('a', 1), 3);
  send(table, once('b', 1), 4);
  send(table, once('a', 1), 5);
  send(table, once('b', 2), 6);
  table.register('d', 7);
  assert.deepEqual(send(table, once('c', 1), 8), expired);
  table.register('e', 9);
  assert.deepEqual(send(table, once('a', 2), 10), expired);
  assert.equal(table.bytes, 10, 'the replies of removed clients do not count');
  assert.deepEqual(
    table.view().map(({ clientId, lastActive }) => [clientId, lastActive]),
    [
      ['b', 6],
      ['d', 7],
      ['e', 9],
    ],
  );
});

test('the longest-idle client is evicted even after a snapshot with reordered records', () => {
  const table = new ReplyTable<string>({ clientsMax: 3 });
  for (const [at, clientId] of ['c', 'b', 'a'].entries()) table.register(clientId, at);
  send(table, once('c', 1), 5);
  const restored = new ReplyTable<string>({ clientsMax: 3 });
  restored.register('old', 1);
  send(restored, once('old', 1), 2);
  restored.restore(table.view().reverse());
  assert.deepEqual(restored.view(), table.view());
  assert.equal(restored.bytes, table.bytes);
  restored.register('d', 6);
  assert.deepEqual(send(restored, once('b', 1), 7), expired);
  assert.equal(send(restored, once('c', 1), 8).outcome, 'replay');
});

test('a client that registers again keeps its replies', () => {
  const table = tableOf();
  send(table, once('a', 1), 2);
  table.register('a', 3);
  assert.equal(table.size, 1);
  assert.equal(send(table, once('a', 1), 4).outcome, 'replay');
});

const someStep = fc.record({
  client: fc.nat(4),
  sequence: fc.integer({ min: 1, max: 12 }),
  acked: fc.integer({ min: 1, max: 12 }),
  bytes: fc.integer({ min: 1, max: 12 }),
  register: fc.boolean(),
  copy: fc.boolean(),
});

test('no mutation of a registered client runs twice, and earlier views do not change', async () => {
  await fc.assert(
    fc.property(fc.array(someStep, { maxLength: 200 }), (steps) => {
      const options = { clientsMax: 3, repliesMax: 4, replyBytesMax: 10, bytesMax: 60 };
      let table = new ReplyTable<string>(options);
      let registered = 0;
      const names = new Map<number, string>();
      const ran = new Set<string>();
      const views: [text: string, view: unknown][] = [];
      for (const [index, { client, sequence, acked, bytes, register, copy }] of steps.entries()) {
        if (register) {
          const clientId = `${client} of ${registered++}`;
          names.set(client, clientId);
          table.register(clientId, index);
        }
        const clientId = names.get(client) ?? 'unknown';
        const known = table.view().find((record) => record.clientId === clientId);
        const mark = once(clientId, sequence, Math.min(acked, sequence));
        const outcome = send(table, mark, index, bytes);
        const expectExpired = outcome.outcome === 'refused' && outcome.code === 'client_expired';
        assert.equal(expectExpired, known === undefined);
        if (outcome.outcome === 'run') {
          assert(!ran.has(`${clientId}/${sequence}`), 'run twice');
          ran.add(`${clientId}/${sequence}`);
        }
        if (outcome.outcome === 'replay') assert.equal(outcome.reply, `reply ${sequence}`);
        const view = table.view();
        views.push([JSON.stringify(view), view]);
        assert(view.length <= 3);
        const kept = view.flatMap(({ replies }) => replies);
        assert.equal(
          table.bytes,
          kept.reduce((total, reply) => total + reply.bytes, 0),
        );
        assert(table.bytes <= 60);
        if (copy) {
          table = new ReplyTable<string>(options);
          table.restore(view);
          assert.deepEqual(table.view(), view);
        }
      }
      for (const [text, view] of views) assert.equal(JSON.stringify(view), text);
    }),
  );
});
