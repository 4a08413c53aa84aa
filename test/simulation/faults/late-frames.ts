import type { Random } from '../../../server/src/core/base/random.ts';
import type { Message } from '../../../server/src/core/raft/message.ts';
import { decodeFrame, type PeerFrame } from '../../../server/src/member/peers/frame.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';

const appendDelayMs = 80;
/** Shorter than an election timeout. */
const replayMs = 900;
const repeatMs = 60;
/** Time between two replays, in which replies arrive normally. */
const pauseMs = 3_000;
const snapshotDelayMs = 2_000;

interface SnapshotStream {
  readonly index: number;
  /**
   * `torn`: only the first frame arrives, and all frames of the next snapshot except its first.
   * `late`: all frames arrive twice.
   */
  readonly fate: 'whole' | 'torn' | 'late';
  readonly frames: (() => void)[];
}

/**
 * Drops and duplicates frames by their content: appends are repeated soon, whole snapshots much
 * later; the first part of one snapshot is followed by the rest of another; a member that gets no
 * new frames gets an old reply to ReadIndex repeatedly.
 */
export class LateFrames {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #coverage: Coverage;
  readonly #sendRequests: (host: SimHost) => void;
  readonly #streams = new Map<string, SnapshotStream>();
  /** The link on which only an old ReadIndex reply is repeated, and the end of the replay. */
  #replay = { link: '', until: 0 };

  constructor(
    world: { cluster: SimCluster; random: Random; coverage: Coverage },
    sendRequests: (host: SimHost) => void,
  ) {
    this.#cluster = world.cluster;
    this.#random = world.random;
    this.#coverage = world.coverage;
    this.#sendRequests = sendRequests;
  }

  start(): void {
    this.#cluster.onSend = (from, to, frame, again) => {
      const link = `${from.name}>${to}`;
      if (this.#replay.link === link && this.#cluster.time.now < this.#replay.until) return false;
      return this.#passes(link, decodeFrame(frame), { to, again });
    };
  }

  end(): void {
    this.#cluster.onSend = () => true;
    this.#streams.clear();
    this.#replay = { link: '', until: 0 };
  }

  #passes(link: string, frame: PeerFrame, sent: { to: string; again: () => void }): boolean {
    switch (frame.type) {
      case 'messages':
        this.#repeat(link, frame.messages, sent);
        return true;
      case 'snapshotBegin':
        return this.#beginsStream(link, frame.meta.index, sent.again);
      case 'snapshotChunk':
      case 'snapshotEnd':
        return this.#continuesStream(link, frame, sent.again);
      default:
        return true;
    }
  }

  #repeat(
    link: string,
    messages: readonly Message[],
    { to, again }: { to: string; again: () => void },
  ) {
    const { time } = this.#cluster;
    const isAppend = messages.some(
      (message) => message.type === 'appendRequest' && message.entries.length > 0,
    );
    if (isAppend && this.#random.oneIn(3)) time.after(this.#random.below(appendDelayMs), again);
    const isAnswer = messages.some(({ type }) => type === 'readIndexReply');
    if (!isAnswer || time.now < this.#replay.until + pauseMs) return;
    const host = this.#cluster.hosts.find(({ address }) => address === to);
    if (host === undefined) return;
    // Frames in transit still arrive; afterwards only this one does.
    this.#replay = { link, until: time.now + replayMs };
    for (let delay = repeatMs; delay < replayMs; delay += repeatMs) time.after(delay, again);
    this.#sendRequests(host);
    this.#coverage.reach('read index reply delivered again');
  }

  #beginsStream(link: string, index: number, again: () => void): boolean {
    const before = this.#streams.get(link);
    if (before?.fate === 'torn' && before.index !== index) {
      this.#streams.delete(link);
      this.#coverage.reach('halves of two snapshots delivered');
      return false;
    }
    const fate = this.#random.pick(['whole', 'torn', 'late'] as const);
    this.#streams.set(link, { index, fate, frames: [again] });
    return true;
  }

  #continuesStream(
    link: string,
    { type, index }: { type: 'snapshotChunk' | 'snapshotEnd'; index: number },
    again: () => void,
  ): boolean {
    const stream = this.#streams.get(link);
    if (stream?.index !== index) return true;
    if (stream.fate === 'torn') return false;
    stream.frames.push(again);
    if (type === 'snapshotEnd' && stream.fate === 'late') this.#repeatLater(stream);
    return true;
  }

  #repeatLater({ frames }: SnapshotStream): void {
    const { time } = this.#cluster;
    time.after(snapshotDelayMs + this.#random.below(2 * snapshotDelayMs), () => {
      for (const [at, again] of frames.entries()) time.after(at, again);
      this.#coverage.reach('whole snapshot delivered again');
    });
  }
}
