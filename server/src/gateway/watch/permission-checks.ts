import { emptyBytes, RequestError } from '@lockstep/client/internal/protocol';
import type { KeyRange } from '../../core/model.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import { withoutPassword } from '../reauthenticate.ts';
import type { ClientWatch } from './client-watch.ts';
import type { Topic } from './coalesced-watches.ts';

/**
 * Limit of the checks that run at the same time. Each costs the cluster a request that reads
 * nothing.
 */
const runningMax = 32;
/** An arbitrary key to read when testing whether a token is still valid. */
const anyKey: KeyRange = { key: '\0' as KeyRange['key'], rangeEnd: emptyBytes };

type CheckResult = 'permitted' | 'denied' | 'token refused';

/** Rejects if the user may not read the ranges. */
export type AuthorizeRanges = (
  user: UpstreamUser | undefined,
  ranges: readonly KeyRange[],
) => Promise<void>;

/**
 * Ends the watches whose token the cluster refuses, and those whose user may no longer read their
 * ranges. etcd itself checks both only when a watch is created.
 */
export class PermissionChecks {
  readonly #authorize: AuthorizeRanges;
  readonly #refused = new Set<Topic>();
  #isChecking = false;

  constructor(authorize: AuthorizeRanges) {
    this.#authorize = authorize;
  }

  /** Rechecks the permissions of all watches, unless the previous round is still running. */
  async checkAll(topics: Iterable<Topic>): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    await this.#check([...topics]);
    this.#isChecking = false;
  }

  /**
   * Called when the cluster rejects a shared upstream watch. Finds out why, and ends the affected
   * client watches.
   */
  async refused(topic: Topic): Promise<void> {
    if (this.#refused.has(topic)) return;
    this.#refused.add(topic);
    const result = await this.#checkAccess(topic.user, topic.ranges);
    if (result === 'token refused') await this.#check([topic]);
    if (result === 'denied') topic.endAll('permission_denied');
    this.#refused.delete(topic);
  }

  /**
   * Checks each token once, and each topic (one user's watches on the same ranges) once. The
   * requests also keep etcd's simple tokens from expiring.
   */
  async #check(topics: readonly Topic[]): Promise<void> {
    const byToken = new Map<string | undefined, ClientWatch[]>();
    for (const { watches } of topics) {
      for (const watch of watches) {
        byToken.getOrInsert(watch.user?.token, []).push(watch);
      }
    }
    await forEach(byToken.values(), async (watches) => {
      const user = watches[0]?.user;
      const result = await this.#checkAccess(user && withoutPassword(user), [anyKey]);
      if (result !== 'token refused') return;
      for (const watch of watches) {
        const hasPassword = watch.user?.logInAgain !== undefined;
        const isRefused =
          !hasPassword || (await this.#checkAccess(watch.user, [anyKey])) === 'token refused';
        if (isRefused) endForInvalidToken(watch);
      }
    });
    await forEach(topics, async (topic) => {
      if (!topic.takeLatestToken()) return;
      const result = await this.#checkAccess(topic.user, topic.ranges);
      if (result === 'denied') topic.endAll('permission_denied');
    });
  }

  /**
   * Asks whether the user may read the ranges. Returns undefined if the cluster doesn't respond, so
   * watches continue until the next check.
   */
  async #checkAccess(
    user: UpstreamUser | undefined,
    ranges: readonly KeyRange[],
  ): Promise<CheckResult | undefined> {
    try {
      await this.#authorize(user, ranges);
      return 'permitted';
    } catch (error) {
      const code = error instanceof RequestError ? error.code : undefined;
      if (code === 'permission_denied') return 'denied';
      // Anonymous watches get `user_name_empty` once authentication is enabled.
      const isTokenError = code === 'invalid_auth_token' || code === 'user_name_empty';
      return isTokenError ? 'token refused' : undefined;
    }
  }
}

function endForInvalidToken(watch: ClientWatch): void {
  const resumeRevision = watch.position;
  const reason = 'permission_denied';
  watch.owner.end(watch, { reason, needsLogin: true, resumeRevision, compactRevision: undefined });
}

/** Runs `work`, which must not reject, for {@link runningMax} items at a time. */
async function forEach<Item>(
  items: Iterable<Item>,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const left = items[Symbol.iterator]();
  const worker = async (): Promise<void> => {
    for (let next = left.next(); next.done !== true; next = left.next()) await work(next.value);
  };
  await Promise.all(Array.from({ length: runningMax }, worker));
}
