import { DecodeError } from '../../core/base/codec.ts';
import type { PeerLink, PeerNetwork } from '../../io-interfaces.ts';
import { decodeFrame, encodeFrame, type PeerInfo } from './frame.ts';

/**
 * The delay before the first probe. It gives the regular DNS-based dial a head start, so that a
 * healthy peer is rarely probed.
 */
const headStartTicks = 2;
const retryTicks = 10;
const answerTicksMax = 40;

/** Where a peer's incoming link comes from. */
export interface Source {
  readonly name: string;
  /** The advertised host:port. */
  readonly address: string;
  readonly ip: string;
}

export interface StaleDnsProbeEvents {
  presence(): PeerInfo;
  /** Returns the source to probe, or undefined if there is none or no need. */
  candidate(): Source | undefined;
  confirmed(source: Source): void;
}

/**
 * Checks whether a peer listens at the IP address that it connects from, in case DNS is stale. That
 * address may be a NAT gateway or a proxy, so the probe runs alongside the regular dials and its
 * failure has no effect. It sends a `survey` frame, because a `hello` would displace the regular
 * link.
 */
export class StaleDnsProbe {
  readonly #network: PeerNetwork;
  readonly #events: StaleDnsProbeEvents;
  #ip: string | undefined;
  #link: PeerLink | undefined;
  #dialInTicks = headStartTicks;

  constructor(network: PeerNetwork, events: StaleDnsProbeEvents) {
    this.#network = network;
    this.#events = events;
  }

  tick(): void {
    const source = this.#events.candidate();
    if (source?.ip !== this.#ip) this.cancel();
    this.#ip = source?.ip;
    if (source !== undefined && --this.#dialInTicks <= 0) this.#dial(source);
  }

  cancel(): void {
    this.#restartIn(headStartTicks);
  }

  #restartIn(ticks: number): void {
    this.#link?.close();
    this.#link = undefined;
    this.#dialInTicks = ticks;
  }

  #dial(source: Source): void {
    this.#restartIn(answerTicksMax);
    const self = this.#events.presence();
    const finish = (other?: PeerInfo): void => {
      if (link !== this.#link) return;
      this.#restartIn(retryTicks);
      const isPeer = other?.clusterId === self.clusterId && other.name === source.name;
      if (isPeer && this.#events.candidate()?.ip === source.ip) this.#events.confirmed(source);
    };
    const link: PeerLink = this.#network.dial(
      source.address,
      {
        opened: () => link.send(encodeFrame({ type: 'survey', self })),
        frame: (bytes) => finish(peerInfoIn(bytes)),
        drained: () => {},
        closed: () => finish(),
      },
      source.ip,
    );
    this.#link = link;
  }
}

function peerInfoIn(bytes: Uint8Array): PeerInfo | undefined {
  try {
    const frame = decodeFrame(bytes);
    return frame.type === 'surveyReply' ? frame.self : undefined;
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
