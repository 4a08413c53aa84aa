/** Finds out which clusters run at other peer addresses. */
import { DecodeError } from '../../core/base/codec.ts';
import type { Cancel, Clock, PeerLink, PeerLinkHandler, PeerNetwork } from '../../io-interfaces.ts';
import { decodeFrame, encodeFrame, type PeerFrame, type PeerInfo } from '../peers/frame.ts';

/** Any process can dial this member, so limit the number of addresses that it probes in return. */
export const probesMax = 32;
const answerMsMax = 2_000;

export interface ProbeIo {
  readonly network: PeerNetwork;
  readonly clock: Clock;
}

/** Probes one address. Calls `done` once, with undefined if no member answers in time. */
export function probePeerInfo(
  { network, clock }: ProbeIo,
  address: string,
  self: () => PeerInfo,
  done: (other: PeerInfo | undefined) => void,
): Cancel {
  const cancel = (): void => {
    stopTimer();
    link.close();
  };
  const finish = (other?: PeerInfo): void => {
    cancel();
    done(other);
  };
  const stopTimer = clock.every(answerMsMax, () => finish());
  const link = network.dial(address, {
    opened: () => link.send(encodeFrame({ type: 'survey', self: self() })),
    frame: (bytes) => finish(peerInfoFrom(tryDecodeFrame(bytes), address)),
    drained: () => {},
    closed: () => finish(),
  });
  return cancel;
}

function peerInfoFrom(frame: PeerFrame | undefined, address: string): PeerInfo | undefined {
  if (frame?.type === 'surveyReply') return { ...frame.self, address };
  if (frame?.type !== 'lookupReply') return undefined;
  // A running cluster of 1.1 or earlier answers like this. Ignoring it would cause split brain.
  return { ...peerInfoDefaults, name: '', address, clusterId: frame.clusterId, stage: 'led' };
}

export const peerInfoDefaults = { historyId: '', formerClusterIds: [], awaited: [] } as const;

function tryDecodeFrame(bytes: Uint8Array): PeerFrame | undefined {
  try {
    return decodeFrame(bytes);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

export interface ProbePlan {
  self(): PeerInfo;
  readonly addresses: readonly string[];
  /** How long to also probe members that dial in; 0 ignores them. */
  readonly listenMs: number;
  /** Returns true if this response settles the matter, so that probing can end early. */
  isConclusive(other: PeerInfo): boolean;
}

/**
 * Probes peer addresses before the member starts, and answers other processes' probes until the
 * member takes over the port. Each probe describes its sender, so if two processes start together,
 * at least one learns of the other.
 */
export class ClusterProbe {
  readonly #ports: ProbeIo;
  readonly #plan: ProbePlan;
  readonly #done: (others: readonly PeerInfo[]) => void;
  readonly #responses = new Map<string, PeerInfo>();
  readonly #pending = new Map<string, Cancel>();
  #stopTimer: Cancel = () => {};
  #phase: 'listening' | 'collecting' | 'over' = 'listening';

  constructor(ports: ProbeIo, plan: ProbePlan, done: (others: readonly PeerInfo[]) => void) {
    this.#ports = ports;
    this.#plan = plan;
    this.#done = done;
  }

  start(): void {
    const { addresses, listenMs } = this.#plan;
    this.#ports.network.accept((link) => this.#handlerOf(link));
    for (const address of addresses) this.#probe(address);
    if (listenMs === 0) this.#collect();
    else this.#stopTimer = this.#ports.clock.every(listenMs, () => this.#collect());
  }

  #handlerOf(link: PeerLink): PeerLinkHandler {
    return {
      opened: () => {},
      frame: (bytes) => this.#onIncoming(link, tryDecodeFrame(bytes)),
      drained: () => {},
      closed: () => {},
    };
  }

  #onIncoming(link: PeerLink, frame: PeerFrame | undefined): void {
    if (frame?.type === 'survey') {
      link.send(encodeFrame({ type: 'surveyReply', self: this.#plan.self() }));
      return this.#noteDialer(frame.self);
    }
    link.close();
    if (frame?.type !== 'hello' || frame.self.fresh) return;
    const { name, peerAddress: address, clusterId } = frame.self;
    this.#noteDialer({ ...peerInfoDefaults, name, address, clusterId, stage: 'starting' });
  }

  #noteDialer(other: PeerInfo): void {
    if (this.#phase === 'over' || this.#plan.listenMs === 0) return;
    if (this.#responses.has(other.address) || this.#responses.size >= probesMax) return;
    this.#responses.set(other.address, other);
    this.#probe(other.address);
  }

  #probe(address: string): void {
    if (this.#pending.has(address)) return;
    const cancel = probePeerInfo(this.#ports, address, this.#plan.self, (other) => {
      this.#pending.delete(address);
      if (other !== undefined) this.#responses.set(address, other);
      if (other !== undefined && this.#plan.isConclusive(other)) this.#finish();
      else if (this.#phase === 'collecting') this.#collect();
    });
    this.#pending.set(address, cancel);
  }

  #collect(): void {
    this.#phase = 'collecting';
    if (this.#pending.size === 0) this.#finish();
  }

  #finish(): void {
    this.#phase = 'over';
    this.#stopTimer();
    for (const cancel of this.#pending.values()) cancel();
    this.#done([...this.#responses.values()]);
  }
}
