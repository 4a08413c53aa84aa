import { DecodeError } from '../../core/base/codec.ts';
import type { Message } from '../../core/raft/message.ts';
import type { PeerLink, PeerLinkHandler, PeerNetwork } from '../../io-interfaces.ts';
import type { RequestTotals } from '../../metrics/metric-types.ts';
import {
  decodeFrame,
  encodeFrame,
  type HandshakeInfo,
  type PeerFrame,
  type PeerInfo,
} from './frame.ts';
import { type Source, StaleDnsProbe } from './stale-dns-probe.ts';
import { PeerTraffic } from './traffic-counters.ts';

/**
 * Above this number of unsent bytes per peer, Raft messages are dropped. Raft repeats them where
 * necessary.
 */
const queuedBytesMax = 32 * 1024 * 1024;
/**
 * A frame ends with the message that reaches this size. The peer sees none of a frame until all of
 * it has arrived, which on a slow link must take less than an election timeout.
 */
const frameBytesMax = 64 * 1024;
const redialTicksMax = 10;
const pingTicks = 10;
/**
 * A link without a frame for this time is closed: a dead connection does not always cause an error.
 */
const silentTicksMax = 40;
const unreachableTicks = 100;

export interface PeerEvents {
  monotonicMs(): number;
  /** Returns the possible addresses (host:port) before each dial; empty if none is known. */
  addresses(): readonly string[];
  source(): Source | undefined;
  presence(): PeerInfo;
  introduce(): HandshakeInfo;
  /** Returns what to send with a ping. */
  requestTotals(): RequestTotals | undefined;
  /**
   * Called when the other member accepted the link. Returns a reason to refuse it, or undefined.
   */
  welcomed(peer: Peer, other: HandshakeInfo): string | undefined;
  refused(peer: Peer, refusal: PeerFrame & { type: 'refusal' }): void;
  timeReported(peer: Peer, wallMs: number): void;
  up(peer: Peer): void;
  down(peer: Peer): void;
  /** Called when a link has closed before the other member accepted it. */
  dialFailed(peer: Peer): void;
  /** Called once when the link has been down for a long time. */
  unreachable(peer: Peer): void;
  /** Called with the reply to a frame that was sent on this link. */
  answer(peer: Peer, frame: PeerFrame): void;
  drained(peer: Peer): void;
}

/**
 * The link on which this member sends to another member. Each member dials its own link for
 * sending. Redials forever, with pauses of up to a second.
 */
export class Peer {
  readonly id: string;
  readonly traffic = new PeerTraffic();
  /** Whether the peer announced in its last welcome that it can decode questions. */
  takesQuestions = false;
  readonly #network: PeerNetwork;
  readonly #events: PeerEvents;
  readonly #probe: StaleDnsProbe;
  /**
   * Where the probe found the peer. It overrides DNS until a dial fails, so that the redial after a
   * crash reaches the right host and triggers a fast failover.
   */
  #foundAt: Source | undefined;
  #address = '';
  #link: PeerLink | undefined;
  #state: 'down' | 'handshake' | 'up' = 'down';
  #messages: Message[] = [];
  #redialInTicks = 0;
  #redialPause = 1;
  #downTicks = 0;
  #silentTicks = 0;
  #pingedAtMs: number | undefined;
  #helloAtMs = 0;
  #lastQueued = 0;
  /** Why the last link failed or was refused; '' if the link is up. */
  problem = '';
  /** True if the latest dial has failed. */
  hasFailedDial = false;
  /** The quota that the member last reported. Outlasts the link, because the member may return. */
  quotaBytes: number | undefined;
  /**
   * The largest snapshot that the member's disk allows, as last reported. Also outlasts the link.
   */
  diskBytes: number | undefined;
  /** The member's reported reason for being unhealthy. Unknown while the link is down. */
  unhealthy: string | undefined;

  constructor(id: string, network: PeerNetwork, events: PeerEvents) {
    this.id = id;
    this.#network = network;
    this.#events = events;
    this.#probe = new StaleDnsProbe(network, {
      presence: () => events.presence(),
      candidate: () => this.#untriedSource(),
      confirmed: (source) => {
        this.#disconnect(`the peer has moved to ${source.ip}`);
        this.#foundAt = source;
        this.dialNow();
      },
    });
  }

  /** The last dialed address; '' before the first dial. */
  get address(): string {
    return this.#address;
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** False while the link is down or a ping is unanswered. */
  get isResponsive(): boolean {
    return this.isUp && this.#silentTicks <= pingTicks;
  }

  get downTicks(): number {
    return this.#downTicks;
  }

  tick(): void {
    this.#downTicks = this.isUp ? 0 : this.#downTicks + 1;
    if (this.#downTicks === unreachableTicks) this.#events.unreachable(this);
    this.#probe.tick();
    if (this.#link !== undefined) return this.#checkLink();
    if (--this.#redialInTicks > 0) return;
    this.#dial();
  }

  #untriedSource(): Source | undefined {
    // Probe only an unresponsive peer. That includes a missed ping, because a host that vanishes
    // leaves its links open.
    if (this.isResponsive) return undefined;
    const source = this.#events.source();
    const dialedIp = this.#foundAt?.ip ?? this.#link?.remoteIp;
    return source?.ip === dialedIp ? undefined : source;
  }

  #checkLink(): void {
    // On a slow link, the pong waits behind other data: the link is alive while the queue shrinks.
    const queued = this.queuedBytes();
    if (queued < this.#lastQueued) this.#silentTicks = 0;
    this.#lastQueued = queued;
    this.#silentTicks++;
    if (this.#silentTicks > silentTicksMax) this.#disconnect('the peer is not responding');
    else if (this.#silentTicks % pingTicks === 0) this.ping();
  }

  ping(): void {
    // Time only the oldest unanswered ping, because a pong doesn't say which ping it answers.
    this.#pingedAtMs ??= this.#events.monotonicMs();
    this.send({ type: 'ping', requests: this.#events.requestTotals() });
  }

  #onPong(wallMs: number | undefined): void {
    if (this.#pingedAtMs === undefined) return;
    this.traffic.roundTrip.observe((this.#events.monotonicMs() - this.#pingedAtMs) / 1000);
    this.#reportTime(wallMs, this.#pingedAtMs);
    this.#pingedAtMs = undefined;
  }

  /**
   * Passes on the peer's wall time, unless the reply was so delayed that its clock would look slow.
   */
  #reportTime(wallMs: number | undefined, askedAtMs: number): void {
    if (wallMs !== undefined && this.#events.monotonicMs() - askedAtMs < 2_000)
      this.#events.timeReported(this, wallMs);
  }

  /**
   * Dials at the next tick, without the pause after failures. Call it when the peer is known to be
   * running.
   */
  redialSoon(): void {
    this.#redialInTicks = 0;
    this.#redialPause = 1;
  }

  /** Dials without waiting for a tick, unless a link is open. */
  dialNow(): void {
    if (this.#link === undefined) this.#dial();
  }

  #dial(): void {
    this.#redialInTicks = this.#redialPause;
    this.#redialPause = Math.min(this.#redialPause * 2, redialTicksMax);
    const addresses = this.#events.addresses();
    // Try all addresses in turn. If no address is known, try the last one again.
    const next = (addresses.indexOf(this.#address) + 1) % addresses.length;
    this.#address = this.#foundAt?.address ?? addresses[next] ?? this.#address;
    if (this.#address === '') return;
    const handler: PeerLinkHandler = {
      opened: () => this.#opened(link),
      frame: (bytes) => this.#frame(link, bytes),
      drained: () => this.#events.drained(this),
      closed: (reason) => this.#closed(link, reason),
    };
    const link = this.#network.dial(this.#address, handler, this.#foundAt?.ip);
    this.#link = link;
    this.#state = 'handshake';
    this.#silentTicks = 0;
    this.#pingedAtMs = undefined;
  }

  #opened(link: PeerLink): void {
    this.#helloAtMs = this.#events.monotonicMs();
    this.#send(link, { type: 'hello', to: this.id, self: this.#events.introduce() });
  }

  #frame(link: PeerLink, bytes: Uint8Array): void {
    if (link !== this.#link) return;
    this.#silentTicks = 0;
    this.traffic.receivedBytes += bytes.length;
    try {
      this.#receive(decodeFrame(bytes));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#disconnect(`invalid frame: ${error.message}`);
    }
  }

  #receive(frame: PeerFrame): void {
    if (frame.type === 'refusal') {
      this.#disconnect(frame.sentence);
      return this.#events.refused(this, frame);
    }
    if (frame.type === 'pong') {
      this.diskBytes = frame.diskBytes;
      this.unhealthy = frame.unhealthy;
      return this.#onPong(frame.wallMs);
    }
    if (frame.type !== 'welcome') return this.#events.answer(this, frame);
    const problem = this.#events.welcomed(this, frame.self);
    if (problem !== undefined) return this.#disconnect(problem);
    this.#state = 'up';
    this.hasFailedDial = false;
    this.#redialPause = 1;
    this.problem = '';
    this.quotaBytes = frame.quotaBytes;
    this.takesQuestions = frame.takesQuestions === true;
    this.diskBytes = frame.diskBytes;
    this.#reportTime(frame.wallMs, this.#helloAtMs);
    this.#events.up(this);
  }

  #closed(link: PeerLink, reason: string): void {
    if (link !== this.#link) return;
    this.#link = undefined;
    const wasUp = this.#state === 'up';
    this.#state = 'down';
    this.unhealthy = undefined;
    this.traffic.sendFailures += this.#messages.length;
    this.#messages = [];
    this.problem = reason;
    this.hasFailedDial = !wasUp;
    if (!wasUp) this.#foundAt = undefined;
    if (wasUp) this.#events.down(this);
    else this.#events.dialFailed(this);
  }

  close(reason: string): void {
    this.#probe.cancel();
    this.#disconnect(reason);
  }

  /** Closes the link. A later tick dials again. */
  #disconnect(reason: string): void {
    const link = this.#link;
    if (link === undefined) return;
    this.problem = reason;
    link.close();
    this.#closed(link, reason);
  }

  /**
   * Queues a Raft message until the end of the loop iteration. Drops it if the link is down or its
   * queue is full.
   */
  post(message: Message): void {
    if (this.#state === 'up') this.#messages.push(message);
    else this.traffic.sendFailures++;
  }

  /** Sends the messages queued during this loop iteration. */
  flush(): void {
    if (this.#messages.length === 0) return;
    const messages = this.#messages;
    this.#messages = [];
    const link = this.#link;
    if (link === undefined || link.queuedBytes() > queuedBytesMax) {
      this.traffic.sendFailures += messages.length;
      return;
    }
    let first = 0;
    let bytes = 0;
    messages.forEach((message, at) => {
      bytes += sizeOf(message);
      if (bytes < frameBytesMax && at < messages.length - 1) return;
      this.#send(link, { type: 'messages', messages: messages.slice(first, at + 1) });
      first = at + 1;
      bytes = 0;
    });
  }

  /** Sends a frame immediately. Returns false if the link is down. */
  send(frame: PeerFrame): boolean {
    if (this.#state !== 'up' || this.#link === undefined) return false;
    this.#send(this.#link, frame);
    return true;
  }

  #send(link: PeerLink, frame: PeerFrame): void {
    const bytes = encodeFrame(frame);
    this.traffic.sentBytes += bytes.length;
    link.send(bytes);
  }

  queuedBytes(): number {
    return this.#link?.queuedBytes() ?? 0;
  }
}

function sizeOf(message: Message): number {
  switch (message.type) {
    case 'appendRequest':
      return message.entries.reduce((sum, { payload }) => sum + payload.length + 16, 64);
    case 'forwardedProposal':
      return message.payloads.reduce((sum, { length }) => sum + length + 8, 64);
    default:
      return 64;
  }
}
