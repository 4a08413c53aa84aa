import { invalid } from '@lockstep/client/internal';
import { Lock, type Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { type AcquireOptions, Lockable } from './lockable.ts';

/** The maximum number of ranges of a watch. One watch covers all keys. */
const locksMax = 64;

/**
 * Acquires and releases several locks together. One transaction enters all queues, so the order of two clients is the same in
 * all of them, and they cannot deadlock.
 */
export class AllOf extends Lockable {
  readonly name: string;
  readonly #locks: readonly Lockable[];

  /** @throws InvalidError for 0 or more than 64 locks, a duplicate lock, or locks of different sessions. */
  constructor(locks: readonly Lockable[]) {
    if (!Array.isArray(locks) || !locks.every((lock) => typeof lock?.acquire === 'function')) {
      throw invalid('pass an array of locks, such as [mutex, rwLock.write]');
    }
    const [first] = locks;
    if (first === undefined || locks.length > locksMax) {
      throw invalid(`cannot acquire ${locks.length} locks; give 1 to ${locksMax}`);
    }
    const session = Lockable.sessionOf(first);
    if (locks.some((lock) => Lockable.sessionOf(lock) !== session)) {
      throw invalid(
        'the locks belong to different sessions; use one session, or one client and one ttl, releaseOnDeath and keepAlive, for all',
      );
    }
    super(session);
    const claims = locks.flatMap((lock) => lock[lockSpecsOf]());
    const ids = claims.map(({ lock }) => lock);
    const twice = claims.find(({ lock }, at) => ids.indexOf(lock) !== at);
    if (twice !== undefined) {
      throw invalid(
        `the lock ${JSON.stringify(twice.name)} is given twice; it would wait for itself`,
      );
    }
    this.#locks = locks;
    this.name = claims.map(({ name }) => name).join(', ');
  }

  override [lockSpecsOf](): readonly LockSpec[] {
    return this.#locks.flatMap((lock) => lock[lockSpecsOf]());
  }

  protected override hold(ownership: Ownership): Lock {
    return new Lock(ownership);
  }
}

export async function acquireAll(
  locks: readonly Lockable[],
  options: AcquireOptions = {},
): Promise<Lock> {
  return await new AllOf(locks).acquire(options);
}
