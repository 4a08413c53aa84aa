import { DecodeError } from '../../core/base/codec.ts';
import type { PeerLink, PeerLinkHandler } from '../../io-interfaces.ts';
import {
  decodeFrame,
  encodeFrame,
  type HandshakeInfo,
  type PeerFrame,
  type PeerInfo,
  type RefusalKind,
} from './frame.ts';
import type { Source } from './stale-dns-probe.ts';
import type { PeerTraffic } from './traffic-counters.ts';

export interface Refusal {
  readonly kind: RefusalKind;
  readonly sentence: string;
}

export interface IncomingLinkEvents {
  readonly quotaBytes: number;
  diskBytes(): number;
  unhealthy(): string | undefined;
  wallMs(): number;
  introduce(): HandshakeInfo;
  presence(): PeerInfo;
  /** Called when another member dialed. Returns a refusal, or undefined to accept the link. */
  hello(other: HandshakeInfo, to: string): Refusal | undefined;
  /** Returns the traffic counters of a member, or undefined if the member is unknown. */
  traffic(memberId: string): PeerTraffic | undefined;
  /** Called when a process that is not a member yet requests the list of members. */
  lookedUp(link: IncomingLink): void;
  /** Called with each frame of an accepted member. */
  received(link: IncomingLink, frame: PeerFrame): void;
  closed(link: IncomingLink): void;
}

/**
 * The link is closed after this long without a frame. The dialer pings every second, so either the
 * link is dead or it was rejected and left open.
 */
const silentTicksMax = 40;
/**
 * On a slow link, a ping waits behind other data until the dialer gives up on the link. While that
 * data keeps arriving, a pong is therefore sent unasked after this time.
 */
const pongTicksMax = 20;

/**
 * A link dialed by another member, which sends its messages on it. This member only sends replies.
 */
export class IncomingLink {
  readonly #link: PeerLink;
  readonly #events: IncomingLinkEvents;
  #other: HandshakeInfo | undefined;
  #traffic: PeerTraffic | undefined;
  #silentTicks = 0;
  #ticksSincePong = 0;
  #refused = false;
  #isPaused = false;
  /** How often part of a frame has arrived, which shows progress within a large one. */
  partialFrames = 0;

  constructor(link: PeerLink, events: IncomingLinkEvents) {
    this.#link = link;
    this.#events = events;
  }

  /** The member id of the dialer; '' before its hello. */
  get memberId(): string {
    return this.#other?.memberId ?? '';
  }

  /** The peer address in the dialer's hello; '' before the hello. */
  get peerAddress(): string {
    return this.#other?.peerAddress ?? '';
  }

  /**
   * The IP address that the dialer connects from, as a fallback for stale DNS. Undefined unless it
   * advertises a hostname.
   */
  get source(): Source | undefined {
    const ip = this.#link.remoteIp;
    if (this.#other === undefined || ip === undefined) return undefined;
    const { name, peerAddress: address } = this.#other;
    const advertisesIp = /^(\[|[\d.]+:)/.test(address);
    return advertisesIp ? undefined : { name, address, ip };
  }

  handler(): PeerLinkHandler {
    return {
      opened: () => {},
      frame: (bytes) => this.#frame(bytes),
      partialFrame: () => this.#partialFrame(),
      drained: () => {},
      closed: () => this.#events.closed(this),
    };
  }

  /** Makes the dialer wait. The link stays open meanwhile, as during one large frame. */
  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.#link.setPaused?.(isPaused);
  }

  tick(): void {
    this.#ticksSincePong++;
    if (this.#isPaused) this.#partialFrame();
    if (++this.#silentTicks > silentTicksMax) this.close();
  }

  #partialFrame(): void {
    if (this.#other === undefined) return;
    this.partialFrames++;
    this.#silentTicks = 0;
    this.#pongIfDue();
  }

  #frame(bytes: Uint8Array): void {
    if (this.#refused) return;
    this.#silentTicks = 0;
    if (this.#traffic !== undefined) this.#traffic.receivedBytes += bytes.length;
    try {
      const frame = decodeFrame(bytes);
      if (this.#other !== undefined) {
        if (frame.type === 'ping') return this.#pinged(frame);
        this.#pongIfDue();
        return this.#events.received(this, frame);
      }
      if (frame.type === 'hello') return this.#hello(frame);
      if (frame.type === 'lookup') return this.#events.lookedUp(this);
      if (frame.type === 'survey') {
        return this.answer({ type: 'surveyReply', self: this.#events.presence() });
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
    // The frame was invalid, or arrived before the handshake.
    this.close();
  }

  #pinged({ requests }: PeerFrame & { type: 'ping' }): void {
    if (this.#traffic !== undefined) this.#traffic.requests = requests;
    this.pong();
  }

  #pongIfDue(): void {
    if (this.#ticksSincePong >= pongTicksMax) this.pong();
  }

  pong(): void {
    if (this.#other === undefined) return;
    this.#ticksSincePong = 0;
    this.answer({
      type: 'pong',
      unhealthy: this.#events.unhealthy(),
      wallMs: this.#events.wallMs(),
      diskBytes: this.#events.diskBytes(),
    });
  }

  #hello(frame: PeerFrame & { type: 'hello' }): void {
    const refusal = this.#events.hello(frame.self, frame.to);
    if (refusal !== undefined) {
      // The dialer closes the link after reading the refusal. If it does not, `tick` closes the
      // link.
      this.#refused = true;
      const { fresh } = this.#events.introduce();
      this.#link.send(encodeFrame({ type: 'refusal', ...refusal, fresh }));
      return;
    }
    this.#other = frame.self;
    this.#traffic = this.#events.traffic(frame.self.memberId);
    this.answer({
      type: 'welcome',
      self: this.#events.introduce(),
      wallMs: this.#events.wallMs(),
      quotaBytes: this.#events.quotaBytes,
      diskBytes: this.#events.diskBytes(),
      takesQuestions: true,
    });
  }

  answer(frame: PeerFrame): void {
    const bytes = encodeFrame(frame);
    if (this.#traffic !== undefined) this.#traffic.sentBytes += bytes.length;
    this.#link.send(bytes);
  }

  close(): void {
    this.#link.close();
    this.#events.closed(this);
  }
}
