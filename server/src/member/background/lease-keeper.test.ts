import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import type { Command } from '../../core/commands/command.ts';
import { LeaseTable } from '../../core/lease/lease-table.ts';
import type { Outcome } from '../proposals.ts';
import { LeaseKeeper } from './lease-keeper.ts';

interface Proposed {
  readonly command: Command;
  readonly done: (outcome: Outcome) => void;
}

let table: LeaseTable;
let keeper: LeaseKeeper;
let proposed: Proposed[];

beforeEach(() => {
  table = new LeaseTable();
  proposed = [];
  keeper = new LeaseKeeper((command, done) => proposed.push({ command, done }), table, 10);
});

/** Applies the oldest proposal to the lease table. */
function apply(): Command {
  const { command, done } = proposed.shift() as Proposed;
  const ttls =
    command.type === 'leaseRenew' ? command.ids.map((id) => table.renew(id)?.ttl ?? 0) : [];
  if (command.type === 'leaseExpire') for (const mark of command.marks) table.expire(mark);
  const reply = { type: 'leaseRenew', ttls } as const;
  done({ ok: true, reply, revision: 1, term: 1 });
  return command;
}

function ticks(count: number, leads = true): void {
  for (let tick = 0; tick < count; tick++) keeper.tick(leads);
}

/** Renews this many different leases, and returns the size of each entry that it causes. */
function renewLeases(count: number): number[] {
  for (let id = 1; id <= count; id++) keeper.renew(String(id), () => {});
  const sizes = [];
  while (proposed.length > 0) sizes.push(apply().ids.length);
  return sizes;
}

test('on a busy member, the first renewal is proposed immediately, and later ones in that tick are batched for the next', () => {
  for (const id of ['1', '2', '3', '4']) table.grant({ id, ttl: 5 });
  renewLeases(3);
  ticks(1);
  const ttls: number[] = [];
  const renew = (id: string) => keeper.renew(id, (_error, ttl) => ttls.push(ttl));
  for (const id of ['4', '2', '3', '2', '9']) renew(id);
  assert.deepEqual(apply(), { type: 'leaseRenew', ids: ['4'] });
  assert.equal(proposed.length, 0);
  ticks(1);
  assert.deepEqual(apply(), { type: 'leaseRenew', ids: ['2', '3', '9'] });
  assert.deepEqual(ttls, [5, 5, 5, 5, 0], 'an unknown lease has TTL 0');
});

test('on a quiet member, no renewal waits, also shortly after it was busy', () => {
  renewLeases(30);
  ticks(2);
  renewLeases(0);
  for (let round = 0; round < 30; round++) {
    assert.deepEqual(renewLeases(2), [1, 1]);
    if (round % 10 === 0) ticks(1);
  }
});

test('steady renewals take one entry per tick', () => {
  renewLeases(30);
  for (let tick = 0; tick < 10; tick++) {
    ticks(1);
    assert.equal(renewLeases(30).length, 1);
  }
});

test('a burst of renewals does not wait for the tick', () => {
  assert.deepEqual(renewLeases(200), [1, 1, 1, 64, 64, 64, 5]);
});

test('a lease expires after its full TTL, counted from the last renewal', () => {
  table.grant({ id: '1', ttl: 5 });
  ticks(30);
  keeper.renew('1', () => {});
  apply();
  ticks(50);
  assert.deepEqual(proposed, []);
  // The lease was granted during a tick, of which only a part may have been left.
  ticks(1);
  assert.equal(apply().type, 'leaseExpire');
  assert.equal(table.has('1'), false);
});

test('a follower counts leases without proposing, and proposes expiries once it leads', () => {
  table.grant({ id: '1', ttl: 2 });
  ticks(100, false);
  assert.deepEqual(proposed, []);
  ticks(1);
  assert.equal(apply().type, 'leaseExpire');
});

test('many expiries are proposed one entry at a time, each after the previous entry is applied', () => {
  for (let id = 1; id <= 600; id++) table.grant({ id: String(id), ttl: 2 });
  ticks(25);
  assert.equal(proposed.length, 1);
  apply();
  assert.equal(proposed.length, 1, 'the next entry does not wait for a tick');
  while (proposed.length > 0) apply();
  assert.equal(table.size, 0);
});

test('an expiry entry deletes a limited number of keys', () => {
  for (let id = 1; id <= 5; id++) {
    table.grant({ id: String(id), ttl: 2 });
    for (let key = 0; key < 400; key++) table.attach(String(id), `${id}/${key}` as ByteString);
  }
  ticks(25);
  const sizes: number[] = [];
  while (proposed.length > 0) {
    const expiry = apply();
    assert.ok(expiry.type === 'leaseExpire');
    sizes.push(expiry.marks.length);
  }
  assert.deepEqual(sizes, [2, 2, 1]);
});

test('the leases of a new table are counted in steps, and have their full TTL before', () => {
  const next = new LeaseTable();
  for (let id = 1; id <= 2_500; id++) next.grant({ id: String(id), ttl: 2 });
  keeper.replaceTable(next);
  assert.equal(keeper.remainingSeconds('2500'), 2);
  assert.equal(keeper.remainingSeconds('2501'), undefined);
  next.revoke('2500');
  next.grant({ id: '2501', ttl: 9 });
  assert.deepEqual([keeper.step(), keeper.step(), keeper.step()], [true, true, false]);
  assert.equal(keeper.remainingSeconds('2500'), undefined);
  table = next;
  ticks(25);
  while (keeper.step());
  ticks(1);
  while (proposed.length > 0) apply();
  assert.deepEqual(
    next.list().map(({ id }) => id),
    ['2501'],
  );
});

test('a failed expiry is proposed again', () => {
  table.grant({ id: '1', ttl: 2 });
  ticks(21);
  proposed.shift()?.done({ ok: false, code: 'leader_changed' });
  assert.deepEqual(proposed, []);
  ticks(1);
  assert.equal(apply().type, 'leaseExpire');
});

test('a long lease is checkpointed every five minutes', () => {
  table.grant({ id: '1', ttl: 3_600 });
  ticks(5 * 60 * 10 + 20);
  const checkpoint = apply();
  assert.ok(checkpoint.type === 'leaseCheckpoint');
  const left = checkpoint.checkpoints[0]?.remaining ?? 0;
  assert.ok(left <= 3_300 && left > 3_290, `${left} seconds`);
  ticks(60);
  assert.deepEqual(proposed, []);
});
