import {
  type Client,
  type KeyValue,
  LiveCache,
  Maintenance,
  Members,
  Session,
} from '@lockstep/client';
import { onStoreReplaced } from '@lockstep/client/internal';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { assert } from '../../../server/src/core/base/assert.ts';
import { Random } from '../../../server/src/core/base/random.ts';
import { endOfContent } from '../faults/disk-faults.ts';

/** How a disk returns to an earlier state: a restored volume, or a write cache that was lost. */
const losses = ['directory set back', 'end of the log erased'] as const;
const situations = [
  'a clock was wrong',
  'all disks were set back',
  'a whole term was forgotten',
  'a client returned after the lost revisions were used again',
] as const;
type Loss = (typeof losses)[number];

/** Long enough for elections, and for an operator to replace a member. */
const settleMsMax = 60_000;
const requestMs = 4_000;
const yearMs = 365 * 86_400_000;
/**
 * Members compare their states at this interval, which is longer than a run, so that nothing else
 * finds a difference.
 */
const hashCheckMs = 3_600_000;

/**
 * Rolls back the disk of one member or of all, with clocks that may be years ahead or behind, and
 * checks what clients and operators see afterward:
 *
 * - Each member has the same state as the others, or has stopped and named the command that repairs
 *   it.
 * - All members answer linearizable reads alike.
 * - No write acknowledged afterward is lost. No write is lost at all if no other member was down.
 * - A cache that ran throughout matches the store, and no session continues after its key is lost.
 * - Clients start over only if writes were lost, and write timestamps never go backward.
 */
export async function rollBackDisk(seed: number): Promise<Readonly<Record<string, number>>> {
  const random = new Random(seed);
  const cluster = await createTestCluster({
    members: random.pick([1, 3, 3, 3, 5]),
    seed,
    networkDelayMs: 1,

    settings: random.oneIn(2) ? { hashCheckMs } : { hashCheckMs, ...smallLogs },
  });
  try {
    return await new Scene(cluster, random).run();
  } finally {
    await cluster.close();
  }
}

/** With these limits, a few writes cause a snapshot and remove entries from the log. */
const smallLogs = {
  snapshotBytesMin: 65_536,
  walSegmentBytes: 65_536,
  logEntriesKept: 3,
  logBytesKept: 65_536,
};

interface Before {
  readonly written: ReadonlySet<string>;
  readonly mayBeLost: boolean;
}

/** A client with a cache and a session. */
class Follower {
  /** While true, it cannot connect. */
  isAway = false;
  readonly #cluster: TestCluster;
  #parts:
    | { readonly client: Client; readonly cache: LiveCache; readonly session: Session }
    | undefined;
  #hasLock = false;
  #resets = 0;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  static async start(cluster: TestCluster): Promise<Follower> {
    const follower = new Follower(cluster);
    const { dial } = cluster.clientOptions();
    const client = cluster.client({
      dial: (url, ...rest) => dial(follower.isAway ? 'ws://away.test:1' : url, ...rest),
    });
    onStoreReplaced(client, () => follower.#resets++);
    const cache = await cluster.advanceUntil(LiveCache.open(client, { prefix: 'key-' }));
    const session = await cluster.advanceUntil(Session.open(client, { ttl: 900 }));
    follower.#parts = { client, cache, session };
    return follower;
  }

  async lock(): Promise<void> {
    const put = this.#parts?.client.put('lock', '', { lease: this.#parts.session.leaseId });
    this.#hasLock = await this.#cluster.advanceUntil(
      Promise.resolve(put).then(
        () => true,
        () => false,
      ),
    );
  }

  check(kvs: readonly KeyValue[], mayBeLost: boolean): void {
    const { cache, session } = this.#parts ?? assert(false, 'the follower has started');
    const textOf = (all: readonly KeyValue[]): string =>
      all
        .flatMap(({ key, modRevision }) => (key === 'lock' ? [] : `${key}@${modRevision}`))
        .sort()
        .join(' ');
    const [cached, stored] = [textOf([...cache.entries()]), textOf(kvs)];
    assert(cached === stored, `a cache has ${cached}, but the store ${stored}`);
    const isLockLost = this.#hasLock && !kvs.some(({ key }) => key === 'lock');
    assert(!isLockLost || session.lost.aborted, 'a session goes on, although its key is lost');
    assert(mayBeLost || this.#resets === 0, 'a client began anew, although no write was lost');
  }
}

class Scene {
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #client: Client;
  readonly #reached: Record<string, number> = {};
  /** Acknowledged writes; each key is written once. */
  #written = new Set<string>();
  #writes = 0;

  constructor(cluster: TestCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
    this.#client = cluster.client();
    for (const what of [
      ...losses,
      'another member was away',
      'acknowledged writes were lost',
      ...situations,
    ]) {
      this.#reached[what] = 0;
    }
    this.#reached['member stopped and was replaced'] = 0;
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const cluster = this.#cluster;
    const random = this.#random;
    if (random.oneIn(2)) await this.#useWrongClocks();
    await this.#write(1 + random.below(20));
    const follower = await Follower.start(cluster);
    const isAll = cluster.members.length === 1 || random.oneIn(4);
    const isForgotten = !isAll && cluster.members.length === 3 && random.oneIn(3);
    const before = await (isAll
      ? this.#setBackAll(follower)
      : isForgotten
        ? this.#forgetLeader(follower)
        : this.#setBackOne(follower));
    await this.#check(before, follower);
    return this.#reached;
  }

  /** One of the wrong clocks may be corrected later. */
  async #useWrongClocks(): Promise<void> {
    this.#count('a clock was wrong');
    for (const member of this.#cluster.members) {
      const errorMs = this.#random.pick([0, 1, 5, -3]) * yearMs;
      member.restartWithClock(errorMs);
    }
    await this.#cluster.advance(5_000);
    await this.#write(3);
    for (const member of this.#cluster.members)
      if (this.#random.oneIn(2)) member.restartWithClock(0);
    await this.#cluster.advance(5_000);
  }

  /** Does what a restore of virtual machines does. */
  async #setBackAll(follower: Follower): Promise<Before> {
    const cluster = this.#cluster;
    this.#count('all disks were set back');
    await cluster.advance(1_000);
    const takeBacks = cluster.members.map(({ name }) => this.#remember(name, 'directory set back'));
    await follower.lock();
    await this.#write(1 + this.#random.below(10));
    const written = new Set(this.#written);
    const isAway = this.#random.oneIn(2);
    follower.isAway = isAway;
    for (const { name } of cluster.members) cluster.kill(name);
    for (const takeBack of takeBacks) takeBack();
    for (const { name } of cluster.members) cluster.restart(name);
    await cluster.advance(5_000);
    if (isAway) {
      this.#count('a client returned after the lost revisions were used again');
      await this.#write(20);
    }
    follower.isAway = false;
    return { written, mayBeLost: true };
  }

  /**
   * Two members elect a leader and write. One of them forgets this, and does the same with the
   * third.
   */
  async #forgetLeader(follower: Follower): Promise<Before> {
    const cluster = this.#cluster;
    this.#count('a whole term was forgotten');
    const names = cluster.members.map(({ name }) => name);
    const [holder = '', victim = '', away = ''] = shuffled(names, this.#random);
    const count = 1 + this.#random.below(3);
    const lead = async (other: string): Promise<void> => {
      for (const name of [victim, other]) cluster.restart(name);
      await cluster.advance(8_000);
      await this.#write(count);
    };
    await cluster.advance(1_000);
    for (const name of names) cluster.kill(name);
    const takeBack = this.#remember(victim, 'directory set back');
    await lead(holder);
    await follower.lock();
    for (const name of names) cluster.kill(name);
    takeBack();
    await lead(away);
    cluster.restart(holder);
    return { written: this.#written, mayBeLost: true };
  }

  async #setBackOne(follower: Follower): Promise<Before> {
    const cluster = this.#cluster;
    const random = this.#random;
    const victim = random.pick(cluster.members).name;
    const loss = random.pick(losses);
    this.#count(loss);
    const takeBack = this.#remember(victim, loss);
    const others = cluster.members.filter(({ name }) => name !== victim).map(({ name }) => name);
    const away = random.oneIn(2) ? others.filter(() => random.oneIn(2)) : [];
    away.length = Math.min(away.length, (cluster.members.length - 1) / 2);
    if (away.length > 0) this.#count('another member was away');
    for (const name of away) cluster.kill(name);
    await follower.lock();
    await this.#write(1 + random.below(20));
    if (random.oneIn(3)) await this.#moveLeader();
    await this.#write(random.below(5));

    // While a member is away, the others may crash too, so that the members without the last writes
    // elect a leader.
    const down = [victim, ...(away.length > 0 ? others.filter(() => random.oneIn(2)) : [])];
    for (const name of down) cluster.kill(name);
    takeBack();
    const written = this.#written;
    for (const name of shuffled(new Set([...down, ...away]), random)) {
      cluster.restart(name);
      await cluster.advance(random.pick([0, 500, 5_000]));
      if (random.oneIn(3)) await this.#write(random.below(4));
    }
    return { written, mayBeLost: away.length > 0 };
  }

  async #check({ written: before, mayBeLost }: Before, follower: Follower): Promise<void> {
    const cluster = this.#cluster;
    await this.#settle();
    const { alarms } = await cluster.advanceUntil(new Maintenance(this.#client).alarms());
    assert(alarms.length === 0, 'the alarm of a replaced member is still active');
    this.#written = new Set();
    await this.#write(5);
    const present = await this.#presentKeys();
    const lost = [...before].filter((key) => !present.has(key));
    if (lost.length > 0) this.#count('acknowledged writes were lost');
    assert(lost.length === 0 || mayBeLost, `acknowledged writes are lost: ${lost.join(', ')}`);
    for (const key of this.#written) {
      assert(present.has(key), `${key} was acknowledged after the disk was set back, and is lost`);
    }
    await cluster.advance(10_000);
    const { kvs } = await cluster.advanceUntil(this.#client.range({ prefix: '' }));
    follower.check(kvs, mayBeLost);
    const times = kvs
      .toSorted((one, other) => one.modRevision - other.modRevision)
      .map(({ writtenAt }) => Number(writtenAt ?? 0));
    assert(
      times.every((time, at) => time >= (times[at - 1] ?? 0)),
      `the times of writes go back: ${times}`,
    );
  }

  #count(what: string): void {
    this.#reached[what] = (this.#reached[what] ?? 0) + 1;
  }

  /** Returns a function that sets the disk back to its present state. */
  #remember(name: string, loss: Loss): () => void {
    const { disk } = this.#cluster.member(name);
    if (loss === 'directory set back') {
      const earlier = disk.copy();
      return () => disk.setBack(earlier);
    }
    const logs = disk.list().filter((file) => /^wal-.*\.log$/.test(file));
    const ends = logs.map((file) => ({ file, end: endOfContent(disk, file) }));
    const last = ends.filter(({ end }) => end > 0).at(-1);
    assert(last !== undefined, `${name} has no log`);
    return () => {
      if (disk.list().includes(last.file)) disk.eraseEnd(last.file, last.end);
    };
  }

  /** Writes new keys. Without a majority, writes fail and do not count. */
  async #write(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const key = `key-${String(++this.#writes).padStart(3, '0')}`;
      const put = this.#client.put(key, 'x'.repeat(this.#random.pick([10, 10_000])), {
        timeoutMs: requestMs,
      });
      if (await this.#succeeds(put)) this.#written.add(key);
    }
  }

  async #succeeds(call: Promise<unknown>): Promise<boolean> {
    return this.#cluster.advanceUntil(
      call.then(
        () => true,
        () => false,
      ),
    );
  }

  async #moveLeader(): Promise<void> {
    const { leader } = this.#cluster;
    if (leader === undefined) return;
    const { name } = leader;
    leader.pause();
    await this.#cluster.advance(5_000);
    this.#cluster.resume(name);
    await this.#cluster.advance(1_000);
  }

  /** Replaces the members that have stopped, until all members run and have the same state. */
  async #settle(): Promise<void> {
    const cluster = this.#cluster;
    const until = cluster.now + settleMsMax;
    const isSettled = (): boolean => {
      const revisions = cluster.members.map(({ isUp, revision }) => (isUp ? revision : -1));
      return new Set(revisions).size === 1 && revisions[0] !== -1 && cluster.leader !== undefined;
    };
    await cluster.advance(5_000);
    while (!isSettled()) {
      const stopped = cluster.members.find(({ stoppedBy }) => stoppedBy !== undefined);
      if (stopped === undefined || cluster.now > until) {
        await this.#presentKeys();
        assert(false, `the members do not agree: ${this.#state()}`);
      }
      await this.#replace(stopped.name);
      await cluster.advance(5_000);
    }
  }

  #state(): string {
    const states = this.#cluster.members.map(
      ({ name, isUp, revision, stoppedBy }) =>
        `${name} ${isUp ? `is at revision ${revision}` : `is down: ${stoppedBy?.message}`}`,
    );
    return states.join('; ');
  }

  /** Runs the command that the stopped member has named. */
  async #replace(name: string): Promise<void> {
    const cluster = this.#cluster;
    const reason = cluster.member(name).stoppedBy?.message ?? '';
    assert(
      reason.includes(`lockstep member replace ${name}`),
      `${name} stopped without naming the command that helps: ${reason}`,
    );
    this.#count('member stopped and was replaced');
    const members = new Members(this.#client);
    const { members: list } = await cluster.advanceUntil(
      members.list().then((found) => ({ members: found })),
    );
    const old = list.find((one) => one.name === name);
    assert(old !== undefined, `${name} is still a member`);
    const { alarms } = await cluster.advanceUntil(new Maintenance(this.#client).alarms());
    const isAlarmed = alarms.some(({ memberId }) => memberId === old.memberId);
    assert(isAlarmed || !reason.includes('conflicts with'), `no alarm was raised for ${name}`);
    const replaced = members.replace(old.memberId, cluster.peerAddress(name));
    if (await this.#succeeds(replaced)) cluster.join(name);
  }

  /** Reads all keys from every member that answers. */
  async #presentKeys(): Promise<ReadonlySet<string>> {
    const answers = new Map<string, string>();
    for (const { name, address } of this.#cluster.members) {
      const client = this.#cluster.client({ endpoints: address, learnEndpoints: false });
      const read = client.range({ prefix: 'key-' }, { timeoutMs: requestMs, keysOnly: true }).then(
        ({ kvs }) => kvs.map(({ key }) => key).join(' '),
        () => undefined,
      );
      const keys = await this.#cluster.advanceUntil(read);
      if (keys !== undefined) answers.set(name, keys);
    }
    const [first = ''] = answers.values();
    for (const [name, keys] of answers) {
      assert(
        keys === first,
        `${name} answers a linearizable read with ${keys}, another with ${first}`,
      );
    }
    return new Set(first.split(' '));
  }
}

function shuffled(names: Iterable<string>, random: Random): string[] {
  return [...names]
    .map((name) => ({ name, order: random.next() }))
    .sort((one, other) => one.order - other.order)
    .map(({ name }) => name);
}
