import { LiveCache, LockstepError } from '@lockstep/client';
import { counterStart } from '@lockstep/client/internal/protocol';
import { Random } from '../../../server/src/core/base/random.ts';
import { ClusterEvents, type EventKind, eventKinds } from './cluster-events.ts';
import { EtcdWorld } from './etcd-world.ts';
import { Histories } from './histories.ts';
import { LockUsers } from './lock-users.ts';
import { keysAt, ObservedWatch, textOf } from './observed-watch.ts';

const eventsMax = 3;
const prefixes = ['k/', 'k/1', 'k/2', 'k/3', 'k/4', 'k/5'] as const;
const keys = 6;
const manyRevisions = 1_000_000;

export interface StormOptions {
  readonly trace?: ((line: string) => void) | undefined;
  /** The events that can happen; all by default. */
  readonly kinds?: readonly EventKind[];
}

/**
 * Runs gateways in front of an etcd cluster that misbehaves. Checks what their clients observe:
 * each watch gets all events in order and in time, caches equal the store, a lock has one holder,
 * and a renewed lease stays.
 */
export async function stormGateways(
  seed: number,
  { trace, kinds = eventKinds }: StormOptions = {},
): Promise<Readonly<Record<string, number>>> {
  const random = new Random(seed);
  const members = random.pick([3, 3, 3, 1]);
  const gateways = random.pick([2, 3]);
  // Authentication is enabled automatically only at revision 1.
  const password = random.oneIn(3) && counterStart.value === 0 ? 'secret' : undefined;
  const revision = random.oneIn(2) || counterStart.value > 0 ? 1 : manyRevisions;
  const world = await EtcdWorld.start({ seed, trace, members, gateways, revision, password });
  try {
    const scene = new Scene(world, random, kinds);
    const problems = await scene.run();
    if (problems.length > 0) {
      const users = password === undefined ? 'no users' : 'users';
      const setting = `${members} members, ${gateways} gateways, revision ${revision}, ${users}`;
      throw new Error([setting, ...scene.events, ...problems].join('\n'));
    }
    return scene.reached();
  } finally {
    await world.close();
  }
}

class Scene {
  readonly #world: EtcdWorld;
  readonly #random: Random;
  readonly #histories: Histories;
  readonly #locks: LockUsers;
  readonly #events: ClusterEvents;
  readonly #watches: ObservedWatch[] = [];
  readonly #caches: LiveCache[] = [];
  #writes = 0;
  #failedWrites = 0;
  #isWriting = true;

  constructor(world: EtcdWorld, random: Random, kinds: readonly EventKind[]) {
    this.#world = world;
    this.#random = random;
    this.#histories = new Histories(world);
    this.#locks = new LockUsers(world, this.#histories);
    const observers = { histories: this.#histories, locks: this.#locks };
    this.#events = new ClusterEvents(world, random, observers, kinds);
  }

  reached(): Record<string, number> {
    const resets = this.#watches.reduce((sum, watch) => sum + watch.resets, 0);
    return {
      ...this.#events.reached,
      'locks taken': this.#locks.taken,
      'leases lost': this.#locks.lostSessions,
      'watches reset': resets,
      'watches ended': this.#watches.filter(({ hasEnded }) => hasEnded).length,
      writes: this.#writes,
      'failed writes': this.#failedWrites,
    };
  }

  /** The events of the cluster, with their times. */
  get events(): readonly string[] {
    return this.#events.log.map((line) => `  ${line}`);
  }

  /** Returns what is wrong. */
  async run(): Promise<readonly string[]> {
    const world = this.#world;
    for (let who = 0; who < 3; who++) this.#locks.add(world.client(who));
    for (let who = 0; who < 2; who++) void this.#write(who);
    for (const [at, prefix] of prefixes.entries()) this.#watch(at, prefix);
    for (let at = 0; at < 2; at++) {
      await world.advanceUntil(
        LiveCache.open(world.client(at), { prefix: 'k/' }).then((cache) =>
          this.#caches.push(cache),
        ),
      );
    }
    await world.advance(2_000);
    for (let left = 1 + this.#random.below(eventsMax); left > 0; left--) {
      await this.#events.next();
      await world.advance(this.#random.below(2_000));
      this.#watch(this.#random.below(10), this.#random.pick(prefixes));
      await world.advance(6_000 + this.#random.below(4_000));
    }
    await this.#locks.finish();
    this.#isWriting = false;
    await world.advance(10_000);
    return [
      ...this.#locks.problems,
      ...this.#watches.flatMap((watch) => watch.problems()),
      ...this.#caches.flatMap((cache, at) => this.#cacheProblems(cache, at)),
    ];
  }

  #watch(gateway: number, prefix: string): void {
    const client = this.#world.client(gateway);
    this.#watches.push(new ObservedWatch(this.#world, this.#histories, client, prefix));
  }

  async #write(who: number): Promise<void> {
    const client = this.#world.client(who);
    const random = this.#random;
    while (this.#isWriting) {
      await this.#world.pause(random.below(600));
      const key = `k/${random.below(keys)}`;
      const value = `v${++this.#writes}`;
      try {
        if (random.oneIn(8)) await client.delete(key);
        else await client.put(key, value);
      } catch (error) {
        if (!(error instanceof LockstepError)) throw error;
        this.#failedWrites++;
      }
    }
  }

  #cacheProblems(cache: LiveCache, at: number): string[] {
    const expected = keysAt(this.#histories.changes().filter(({ key }) => key.startsWith('k/')));
    const wrong = [...expected.values()].find(
      ({ key, value }) => !cache.has(key) || cache.get(key)?.value !== value,
    );
    const name = `cache ${at}${cache.isStale ? ' (stale)' : ''}`;
    if (wrong !== undefined) {
      const found = cache.get(wrong.key)?.value ?? 'nothing';
      return [`${name} has ${found} instead of ${textOf(wrong)}`];
    }
    return cache.size === expected.size
      ? []
      : [`${name} has ${cache.size - expected.size} old keys`];
  }
}
