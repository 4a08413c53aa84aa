import { invalid } from '@lockstep/client/internal';
import { Lock, type Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { type AcquireOptions, Lockable } from './lockable.ts';

/**
 * The most locks that can be acquired together. One watch covers all their keys, and this is its
 * limit on ranges.
 */
const locksMax = 64;

/**
 * Acquires and releases several locks together. All queues are joined in a single transaction, so
 * any two clients have the same order in every queue and cannot deadlock.
 */
export class AllOf extends Lockable {
  readonly name: string;
  readonly #locks: readonly Lockable[];

  /**
   * @throws InvalidError if there are no locks or more than 64, if a lock is listed twice, or if
   * the locks belong to different sessions.
   */
  constructor(locks: readonly Lockable[]) {
    if (!Array.isArray(locks) || !locks.every((lock) => typeof lock?.acquire === 'function')) {
      throw invalid('expected an array of locks, such as [mutex, rwLock.write]');
    }
    const [first] = locks;
    if (first === undefined || locks.length > locksMax) {
      throw invalid(
        `cannot acquire ${locks.length} locks together; pass between 1 and ${locksMax}`,
      );
    }
    const session = Lockable.sessionOf(first);
    if (locks.some((lock) => Lockable.sessionOf(lock) !== session)) {
      throw invalid(
        'the locks belong to different sessions; create them all from the same session, or from the same client with the same ttl, releaseOnDeath and keepAlive',
      );
    }
    super(session);
    const specs = locks.flatMap((lock) => lock[lockSpecsOf]());
    const ids = specs.map(({ lock }) => lock);
    const twice = specs.find(({ lock }, at) => ids.indexOf(lock) !== at);
    if (twice !== undefined) {
      throw invalid(
        `the lock ${JSON.stringify(twice.name)} is listed twice and would wait for itself`,
      );
    }
    this.#locks = locks;
    this.name = specs.map(({ name }) => name).join(', ');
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
  const all = new AllOf(locks);
  return await all.acquire(Lockable.checkedAcquireOptions(all, 'acquireAll()', options));
}
