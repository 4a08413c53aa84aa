import {
  type Client,
  Maintenance,
  type MemberInfo,
  Members,
  type StatusResult,
  UnauthenticatedError,
} from '@lockstep/client';
import { failureText } from '../page/failure-text.ts';
import { type DownMember, downMembers } from './down-members.ts';

/**
 * The wall clock of the member that serves this page. Fleet records contain the time of the
 * members, and the browser's clock may be wrong. Between two responses, the time is extrapolated
 * with a monotonic clock.
 */
export class MemberClock {
  readonly #elapsed: () => number;
  #offset: number | undefined;

  /** @param elapsed returns the time of a monotonic clock in milliseconds. */
  constructor(elapsed: () => number = () => performance.now()) {
    this.#elapsed = elapsed;
  }

  /** Milliseconds since the Unix epoch; undefined before the first response. */
  get now(): number | undefined {
    return this.#offset === undefined ? undefined : Math.round(this.#elapsed() + this.#offset);
  }

  /**
   * Makes a call, and syncs this clock to the member's time in the response.
   * @throws the call's error.
   */
  async ask<Of extends { readonly timeMs: number }>(call: () => Promise<Of>): Promise<Of> {
    const asked = this.#elapsed();
    const answer = await call();
    // The member read its clock during the call, so the error is at most half of the round-trip
    // time.
    this.#offset = answer.timeMs - (asked + this.#elapsed()) / 2;
    return answer;
  }
}

/** The status of the connected member, and its member list. */
export class ClusterModel {
  readonly clock = new MemberClock();
  readonly #client: Client;
  readonly #changed: () => void;
  readonly #rejected: () => void;
  #status: StatusResult | undefined;
  #members: readonly MemberInfo[] = [];
  #fault: string | undefined;

  /** @param rejected called if the member demands credentials, which it does even without quorum. */
  constructor(client: Client, changed: () => void, rejected: () => void) {
    this.#rejected = rejected;
    this.#client = client;
    this.#changed = changed;
  }

  get status(): StatusResult | undefined {
    return this.#status;
  }

  get members(): readonly MemberInfo[] {
    return this.#members;
  }

  get leader(): MemberInfo | undefined {
    return this.#members.find(({ memberId }) => memberId === this.#status?.leaderId);
  }

  get down(): readonly DownMember[] {
    return this.#status === undefined ? [] : downMembers(this.#status, this.#members);
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Reloads the status and the member list. Never rejects. */
  async refresh(): Promise<void> {
    // If there is no leader, the member list fails, but the status is still available.
    const [status, members] = await Promise.allSettled([
      this.clock.ask(() => new Maintenance(this.#client).status()),
      new Members(this.#client).list({ serializable: true }),
    ]);
    if (status.status === 'fulfilled') this.#status = status.value;
    if (members.status === 'fulfilled') {
      this.#members = members.value.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    }
    if (members.status === 'rejected' && members.reason instanceof UnauthenticatedError)
      this.#rejected();
    this.#fault = faultOf(status) ?? faultOf(members);
    this.#changed();
  }
}

function faultOf(result: PromiseSettledResult<unknown>): string | undefined {
  return result.status === 'rejected'
    ? failureText(result.reason, 'view the cluster members')
    : undefined;
}
