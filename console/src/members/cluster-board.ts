import {
  type Client,
  Maintenance,
  type MemberInfo,
  Members,
  type StatusResult,
} from '@lockstep/client';
import { failureText } from '../page/wording.ts';
import { MemberClock } from './member-clock.ts';
import { type DownMember, downMembers } from './outage.ts';

/** The status of the connected member, and its member list. */
export class ClusterBoard {
  readonly clock = new MemberClock();
  readonly #client: Client;
  readonly #changed: () => void;
  #status: StatusResult | undefined;
  #members: readonly MemberInfo[] = [];
  #fault: string | undefined;

  constructor(client: Client, changed: () => void) {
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

  /** Never rejects. */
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
    this.#fault = faultOf(status) ?? faultOf(members);
    this.#changed();
  }
}

function faultOf(result: PromiseSettledResult<unknown>): string | undefined {
  return result.status === 'rejected' ? failureText(result.reason, 'see the members') : undefined;
}
