import type { Cancel } from '../../ports.ts';
import { ReplaceMemberError } from '../../storage/errors.ts';
import type { Presence } from '../peers/frame.ts';
import { askedMax, askPresence, type SurveyPorts } from './survey.ts';

const askAgainMs = 2_000;
/** A stranger is forgotten if no link to or from it was refused for this time. */
const forgetMs = 10_000;

interface Host {
  presence(): Presence;
  fail(error: Error): void;
}

interface Stranger {
  readonly askedAtMs: number;
  readonly cancel: Cancel;
  answer: Presence | undefined;
}

/**
 * Follows the processes that do not belong to this store, but dial this member or answer at the
 * address of another member. A member with data only reports them.
 */
export class Strangers {
  readonly #ports: SurveyPorts;
  readonly #host: Host;
  readonly #byAddress = new Map<string, Stranger>();

  constructor(ports: SurveyPorts, host: Host) {
    this.#ports = ports;
    this.#host = host;
  }

  /** Called for each link that was refused because of an id. */
  met(address: string): void {
    this.#forgetSilent();
    const askedAtMs = this.#ports.clock.monotonicMs();
    const known = this.#byAddress.get(address);
    if (known === undefined && this.#byAddress.size >= askedMax) return;
    if (known !== undefined && askedAtMs - known.askedAtMs < askAgainMs) return;
    known?.cancel();
    const self = (): Presence => this.#host.presence();
    const cancel = askPresence(this.#ports, address, self, (answer) => {
      stranger.answer = answer;
      if (answer !== undefined) this.#leaveIfAwaited(answer);
    });
    const stranger: Stranger = { askedAtMs, cancel, answer: known?.answer };
    this.#byAddress.set(address, stranger);
  }

  /** An empty member whose settings name only members that are gone finds its cluster in this way. */
  #leaveIfAwaited(other: Presence): void {
    const self = this.#host.presence();
    if (self.stage !== 'empty' || !awaits(other, self.address)) return;
    const sentence = `${titleOf(other)} belongs to a cluster that is waiting for this member; restart this member to join it`;
    this.#host.fail(new ReplaceMemberError(sentence));
  }

  /** Returns the strangers that have a leader, and so accept writes that this store lacks. */
  ofOtherStores(): Presence[] {
    this.#forgetSilent();
    return [...this.#byAddress.values()].flatMap(({ answer }) =>
      answer?.stage === 'led' && isOtherStore(answer, this.#host.presence()) ? answer : [],
    );
  }

  addresses(): string[] {
    return [...this.#byAddress.keys()];
  }

  problems(): string[] {
    return this.ofOtherStores().map(
      (other) =>
        `split brain: ${titleOf(other)} is serving a separate cluster; decide which cluster to keep and stop the members of the other`,
    );
  }

  #forgetSilent(): void {
    for (const [address, { askedAtMs }] of this.#byAddress) {
      if (this.#ports.clock.monotonicMs() - askedAtMs > forgetMs) this.#byAddress.delete(address);
    }
  }

  close(): void {
    for (const { cancel } of this.#byAddress.values()) cancel();
  }
}

/** A founder that has lost its disk derives the same cluster id again, but not the same history. */
function isOtherStore(one: Presence, other: Presence): boolean {
  if (one.clusterId !== other.clusterId) return true;
  return one.historyId !== '' && other.historyId !== '' && one.historyId !== other.historyId;
}

/** Returns true if the cluster of `other` can take in a new member at the address now. */
export function awaits(other: Presence, address: string): boolean {
  return other.stage === 'led' && other.awaited.includes(address);
}

export function titleOf({ name, address }: Pick<Presence, 'name' | 'address'>): string {
  return `${name === '' ? 'the member' : `member ${name}`} at ${address}`;
}
