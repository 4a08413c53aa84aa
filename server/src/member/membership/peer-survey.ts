/** Finds out which clusters run at other peer addresses. */
import { DecodeError } from '../../core/base/codec.ts';
import type { Cancel, Clock, PeerLink, PeerLinkHandler, PeerNetwork } from '../../ports.ts';
import { decodeFrame, encodeFrame, type PeerFrame, type Presence } from '../peers/frame.ts';

/** Any process can dial this member, so limit the number of addresses that it probes in return. */
export const probesMax = 32;
const answerMsMax = 2_000;

export interface SurveyPorts {
  readonly network: PeerNetwork;
  readonly clock: Clock;
}

/** Probes one address. Calls `done` once, with undefined if no member answers in time. */
export function probePresence(
  { network, clock }: SurveyPorts,
  address: string,
  self: () => Presence,
  done: (other: Presence | undefined) => void,
): Cancel {
  const cancel = (): void => {
    stopTimer();
    link.close();
  };
  const finish = (other?: Presence): void => {
    cancel();
    done(other);
  };
  const stopTimer = clock.every(answerMsMax, () => finish());
  const link = network.dial(address, {
    opened: () => link.send(encodeFrame({ type: 'survey', self: self() })),
    frame: (bytes) => finish(presenceFrom(tryDecodeFrame(bytes), address)),
    drained: () => {},
    closed: () => finish(),
  });
  return cancel;
}

function presenceFrom(frame: PeerFrame | undefined, address: string): Presence | undefined {
  if (frame?.type === 'surveyReply') return { ...frame.self, address };
  if (frame?.type !== 'lookupReply') return undefined;
  // Versions up to 1.1 treat the probe as a lookup, which they answer only if they have a leader.
  const { clusterId, members } = frame;
  const name = members.find(({ peerAddress }) => peerAddress === address)?.name ?? '';
  const awaited = members.filter(({ isBound }) => !isBound).map(({ peerAddress }) => peerAddress);
  return { ...presenceDefaults, name, address, clusterId, stage: 'led', awaited };
}

export const presenceDefaults = { historyId: '', formerClusterIds: [], awaited: [] } as const;

function tryDecodeFrame(bytes: Uint8Array): PeerFrame | undefined {
  try {
    return decodeFrame(bytes);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

export interface SurveyPlan {
  self(): Presence;
  readonly addresses: readonly string[];
  /** How long to also probe members that dial in; 0 ignores them. */
  readonly listenMs: number;
  /** Returns true if this response settles the matter, so that probing can end early. */
  isConclusive(other: Presence): boolean;
}

/**
 * Probes peer addresses before the member starts, and answers other processes' probes until the
 * member takes over the port. Each probe describes its sender, so if two processes start together,
 * at least one learns of the other.
 */
export class Survey {
  readonly #ports: SurveyPorts;
  readonly #plan: SurveyPlan;
  readonly #done: (others: readonly Presence[]) => void;
  readonly #responses = new Map<string, Presence>();
  readonly #pending = new Map<string, Cancel>();
  #stopTimer: Cancel = () => {};
  #phase: 'listening' | 'collecting' | 'over' = 'listening';

  constructor(ports: SurveyPorts, plan: SurveyPlan, done: (others: readonly Presence[]) => void) {
    this.#ports = ports;
    this.#plan = plan;
    this.#done = done;
  }

  start(): void {
    const { addresses, listenMs } = this.#plan;
    this.#ports.network.accept((link) => this.#handlerOf(link));
    for (const address of addresses) this.#ask(address);
    if (listenMs === 0) this.#collect();
    else this.#stopTimer = this.#ports.clock.every(listenMs, () => this.#collect());
  }

  #handlerOf(link: PeerLink): PeerLinkHandler {
    return {
      opened: () => {},
      frame: (bytes) => this.#dialed(link, tryDecodeFrame(bytes)),
      drained: () => {},
      closed: () => {},
    };
  }

  #dialed(link: PeerLink, frame: PeerFrame | undefined): void {
    if (frame?.type === 'survey') {
      link.send(encodeFrame({ type: 'surveyReply', self: this.#plan.self() }));
      return this.#noteDialer(frame.self);
    }
    link.close();
    if (frame?.type !== 'hello' || frame.self.fresh) return;
    const { name, peerAddress: address, clusterId } = frame.self;
    this.#noteDialer({ ...presenceDefaults, name, address, clusterId, stage: 'starting' });
  }

  #noteDialer(other: Presence): void {
    if (this.#phase === 'over' || this.#plan.listenMs === 0) return;
    if (this.#responses.has(other.address) || this.#responses.size >= probesMax) return;
    this.#responses.set(other.address, other);
    this.#ask(other.address);
  }

  #ask(address: string): void {
    if (this.#pending.has(address)) return;
    const cancel = probePresence(this.#ports, address, this.#plan.self, (other) => {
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
