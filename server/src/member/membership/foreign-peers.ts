import type { Cancel } from '../../io-interfaces.ts';
import { ReplaceMemberError } from '../../storage/errors.ts';
import type { PeerInfo } from '../peers/frame.ts';
import { type ProbeIo, probePeerInfo, probesMax } from './probe-peer-clusters.ts';

const probeIntervalMs = 2_000;
/** A foreign peer is forgotten after this long without a rejected link to or from it. */
const forgetMs = 10_000;

interface ForeignPeersContext {
  presence(): PeerInfo;
  fail(error: Error): void;
}

interface ForeignPeer {
  readonly askedAtMs: number;
  readonly cancel: Cancel;
  answer: PeerInfo | undefined;
}

/**
 * Tracks processes outside this cluster that dial this member or answer at another member's
 * address. A member with data only reports them.
 */
export class ForeignPeers {
  readonly #ports: ProbeIo;
  readonly #member: ForeignPeersContext;
  readonly #byAddress = new Map<string, ForeignPeer>();

  constructor(ports: ProbeIo, host: ForeignPeersContext) {
    this.#ports = ports;
    this.#member = host;
  }

  /**
   * Asks the process at `address` which cluster it belongs to. Called for each link rejected
   * because of an ID mismatch.
   */
  probe(address: string): void {
    this.#forgetSilent();
    const askedAtMs = this.#ports.clock.monotonicMs();
    const known = this.#byAddress.get(address);
    if (known === undefined && this.#byAddress.size >= probesMax) return;
    if (known !== undefined && askedAtMs - known.askedAtMs < probeIntervalMs) return;
    known?.cancel();
    const self = (): PeerInfo => this.#member.presence();
    const cancel = probePeerInfo(this.#ports, address, self, (answer) => {
      peer.answer = answer;
      if (answer !== undefined) this.#exitIfExpected(answer);
    });
    const peer: ForeignPeer = { askedAtMs, cancel, answer: known?.answer };
    this.#byAddress.set(address, peer);
  }

  /**
   * Stops an empty member if the peer's cluster is waiting for it, so that it joins on restart.
   * This is how it finds its cluster when all its configured peers are gone.
   */
  #exitIfExpected(other: PeerInfo): void {
    const self = this.#member.presence();
    if (self.stage !== 'empty' || !expectsMemberAt(other, self.address)) return;
    const sentence = `${describeMember(other)} belongs to a cluster that is waiting for this member; restart this member to join it`;
    this.#member.fail(new ReplaceMemberError(sentence));
  }

  /** Returns the foreign peers that have a leader, and so accept writes that this cluster lacks. */
  inOtherClusters(): PeerInfo[] {
    this.#forgetSilent();
    return [...this.#byAddress.values()].flatMap(({ answer }) =>
      answer?.stage === 'led' && isOtherStore(answer, this.#member.presence()) ? answer : [],
    );
  }

  addresses(): string[] {
    return [...this.#byAddress.keys()];
  }

  problems(): string[] {
    return this.inOtherClusters().map(
      (other) =>
        `split brain: ${describeMember(other)} is serving a separate cluster; decide which cluster to keep and stop the members of the other`,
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

/**
 * Returns true if two members serve different stores. History IDs are compared too, because a
 * founding member that lost its disk derives the same cluster ID again.
 */
function isOtherStore(one: PeerInfo, other: PeerInfo): boolean {
  if (one.clusterId !== other.clusterId) return true;
  return one.historyId !== '' && other.historyId !== '' && one.historyId !== other.historyId;
}

/** Returns true if `other`'s cluster has a leader and is waiting for a new member at `address`. */
export function expectsMemberAt(other: PeerInfo, address: string): boolean {
  return other.stage === 'led' && other.awaited.includes(address);
}

export function describeMember({ name, address }: Pick<PeerInfo, 'name' | 'address'>): string {
  return `${name === '' ? 'the member' : `member ${name}`} at ${address}`;
}
