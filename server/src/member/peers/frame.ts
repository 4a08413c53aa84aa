import type { ByteString } from '@lockstep/client/protocol';
import { DecodeError, Reader, Writer } from '../../core/base/codec.ts';
import type { VersionRange } from '../../core/cluster/cluster-version.ts';
import type { MemberRecord } from '../../core/cluster/member-table.ts';
import type { Message } from '../../core/raft/message.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { RequestTotals } from '../../metrics/metric-types.ts';
import { listLength, readMessage, readMeta, writeMessage, writeMeta } from './message-codec.ts';

/** Must be incremented when members of an older build can no longer decode the frames. */
export const peerProtocolVersion = 1;

/** The identity of a member and its cluster, sent in the first frame in each direction. */
export interface HandshakeInfo {
  readonly protocol: number;
  readonly clusterId: string;
  /** The sender's member list, used in the error message when cluster IDs differ. */
  readonly initialCluster: string;
  readonly memberId: string;
  readonly directoryId: string;
  readonly name: string;
  readonly peerAddress: string;
  readonly clientAddress: string;
  /**
   * True while the member has no log entry, as with an empty disk. The member may still have voted.
   */
  readonly fresh: boolean;
  readonly versions: VersionRange;
  /**
   * The cluster version of the member's state; 0 if the member has not applied an entry or snapshot
   * yet.
   */
  readonly clusterVersion: number;
}

/**
 * Why a link is refused. `wiped`: the member id is bound to another data directory. `protocol`: the
 * peer protocols differ, or a build does not support the cluster version.
 */
export type RefusalKind = 'protocol' | 'cluster' | 'member' | 'wiped' | 'name';

export interface LookedUpMember extends Omit<MemberRecord, 'promotion' | 'directoryId'> {
  /**
   * True if the member was started before, which bound its id to a data directory. The directory id
   * is not sent.
   */
  readonly isBound: boolean;
  /** The id of the member that this learner will replace, or ''. */
  readonly replaces: string;
}

/**
 * A member's lifecycle stage.
 * - `empty`: it has no data.
 * - `restored`: it was restored or recovered, and has not served yet.
 * - `starting`: it has data, but has not seen a leader since it started.
 * - `leaderless`: it has lost its leader.
 * - `led`: it has a leader.
 */
export type MemberStage = (typeof stages)[number];
const stages = ['empty', 'restored', 'starting', 'leaderless', 'led'] as const;

/** How a process describes itself to a peer that may belong to another cluster. */
export interface PeerInfo {
  readonly name: string;
  readonly address: string;
  readonly stage: MemberStage;
  /** The ids are '' while they are unknown. */
  readonly clusterId: string;
  readonly historyId: string;
  readonly formerClusterIds: readonly string[];
  /** The peer addresses of the members that were added and have not started yet. */
  readonly awaited: readonly string[];
}

export type PeerFrame =
  /** Sent by the dialer: its identity, and the member id that it expects at the address. */
  | { readonly type: 'hello'; readonly to: string; readonly self: HandshakeInfo }
  /** Sent by the accepting member: its identity, or a refusal, after which the link is closed. */
  | {
      readonly type: 'welcome';
      readonly self: HandshakeInfo;
      readonly wallMs?: number;
      /** The sender's quota; requires `wallMs` to be set. */
      readonly quotaBytes?: number;
      /**
       * The largest snapshot that the disk allows. Sent only after `quotaBytes`. A member that
       * omits it is too old to join.
       */
      readonly diskBytes?: number;
      /** True if the sender can decode `question` frames. Sent only after `diskBytes`. */
      readonly takesQuestions?: boolean;
    }
  | {
      readonly type: 'refusal';
      readonly kind: RefusalKind;
      readonly sentence: string;
      /**
       * True if the refusing member has no log entry either, so that its own configuration may be
       * the wrong one.
       */
      readonly fresh: boolean;
    }
  /** Sent periodically by the dialer to detect a dead link. Carries the sender's request counts. */
  | { readonly type: 'ping'; readonly requests: RequestTotals | undefined }
  /**
   * Carries the sender's time and disk limit, like `welcome`. Also sent unprompted when the disk
   * limit or health changes.
   */
  | {
      readonly type: 'pong';
      readonly wallMs?: number;
      readonly diskBytes?: number;
      /** Why the sender is unhealthy. Sent only after `diskBytes`. */
      readonly unhealthy?: string | undefined;
    }
  /**
   * Sent by a member with an empty disk to find out whether the cluster knows its id. The reply
   * follows a linearizable read.
   */
  | { readonly type: 'inquiry' }
  | {
      readonly type: 'inquiryReply';
      readonly registeredDirectory: string;
      /** True if the inquiring member is in the member table or still in the Raft configuration. */
      readonly isMember: boolean;
      /**
       * The applied index of the replying member. The replies of several members can arrive in any
       * order.
       */
      readonly asOf: number;
    }
  /**
   * Sent instead of a hello by a process that wants to join, to get the list of members. The reply
   * follows a linearizable read.
   */
  | { readonly type: 'lookup' }
  | {
      readonly type: 'lookupReply';
      readonly clusterId: string;
      readonly members: readonly LookedUpMember[];
    }
  /**
   * Asks which cluster the process belongs to. Sent instead of a hello, and answered immediately.
   */
  | { readonly type: 'survey'; readonly self: PeerInfo }
  | { readonly type: 'surveyReply'; readonly self: PeerInfo }
  /** A membership change forwarded to the leader, and the outcome. */
  | { readonly type: 'changeRequest'; readonly number: number; readonly text: string }
  | { readonly type: 'changeReply'; readonly number: number; readonly text: string }
  /** See `peer-questions.ts`. */
  | { readonly type: 'question'; readonly number: number; readonly text: string }
  | { readonly type: 'answer'; readonly number: number; readonly text: string }
  | { readonly type: 'messages'; readonly messages: readonly Message[] }
  /** Announces the release of a lock. See `lock-handoffs.ts`. */
  | { readonly type: 'handoff'; readonly key: ByteString; readonly revision: number }
  /** The leader's state in chunks, numbered from 0. `snapshotEnd` carries the number of chunks. */
  | { readonly type: 'snapshotBegin'; readonly term: number; readonly meta: SnapshotMeta }
  /**
   * `index` is the log index in `snapshotBegin`, which prevents mixing the chunks of two snapshots.
   */
  | {
      readonly type: 'snapshotChunk';
      readonly index: number;
      readonly number: number;
      readonly chunk: Uint8Array;
    }
  | { readonly type: 'snapshotEnd'; readonly index: number; readonly count: number }
  /**
   * Sent by the receiver when the snapshot is durable or refused. The leader resumes replication in
   * both cases.
   */
  | { readonly type: 'snapshotReply'; readonly ok: boolean };

const tags = {
  hello: 1,
  welcome: 2,
  refusal: 3,
  inquiry: 4,
  inquiryReply: 5,
  messages: 6,
  snapshotBegin: 7,
  snapshotChunk: 8,
  snapshotEnd: 9,
  snapshotReply: 10,
  ping: 11,
  pong: 12,
  lookup: 13,
  lookupReply: 14,
  changeRequest: 15,
  changeReply: 16,
  // The wire format that 1.8 shares: a `lookup` frame with more fields.
  survey: 13,
  surveyReply: 17,
  // Likewise, an empty `messages` frame with more fields.
  handoff: 6,
  question: 18,
  answer: 19,
} as const satisfies Record<PeerFrame['type'], number>;

const refusalKinds: readonly RefusalKind[] = ['protocol', 'cluster', 'member', 'wiped', 'name'];

/** Shared by all frames: each frame is copied before the next one is encoded. */
const writer = new Writer(64 * 1024);

export function encodeFrame(frame: PeerFrame): Uint8Array {
  writer.reset();
  writer.u8(tags[frame.type]);
  switch (frame.type) {
    case 'hello':
      writer.text(frame.to);
      writeHandshakeInfo(writer, frame.self);
      break;
    case 'welcome':
      writeHandshakeInfo(writer, frame.self);
      writeTime(writer, frame);
      if (frame.quotaBytes !== undefined) writer.number(frame.quotaBytes);
      writeDiskLimit(writer, frame);
      if (frame.takesQuestions !== undefined) writer.flag(frame.takesQuestions);
      break;
    case 'pong':
      writeTime(writer, frame);
      writeDiskLimit(writer, frame);
      if (frame.unhealthy !== undefined) writer.text(frame.unhealthy);
      break;
    case 'refusal':
      writer.u8(refusalKinds.indexOf(frame.kind)).text(frame.sentence).flag(frame.fresh);
      break;
    case 'inquiryReply':
      writer.text(frame.registeredDirectory).flag(frame.isMember).number(frame.asOf);
      break;
    case 'messages':
      writer.number(frame.messages.length);
      for (const message of frame.messages) writeMessage(writer, message);
      break;
    case 'handoff':
      writer.number(0).number(frame.revision).string(frame.key);
      break;
    case 'snapshotBegin':
      writer.number(frame.term);
      writeMeta(writer, frame.meta);
      break;
    case 'snapshotChunk':
      writer.number(frame.index).number(frame.number).bytes(frame.chunk);
      break;
    case 'snapshotEnd':
      writer.number(frame.index).number(frame.count);
      break;
    case 'snapshotReply':
      writer.flag(frame.ok);
      break;
    case 'lookupReply':
      writer.text(frame.clusterId).number(frame.members.length);
      for (const member of frame.members) writeMember(writer, member);
      break;
    case 'survey':
    case 'surveyReply':
      writePeerInfo(writer, frame.self);
      break;
    case 'changeRequest':
    case 'changeReply':
    case 'question':
    case 'answer':
      writer.number(frame.number).text(frame.text);
      break;
    case 'ping':
      // A member has no counts until it serves requests.
      if (frame.requests !== undefined) writeTotals(writer, frame.requests);
      break;
    case 'inquiry':
    case 'lookup':
      break;
  }
  return writer.finish();
}

/** @throws DecodeError if the frame is unknown or invalid. */
export function decodeFrame(bytes: Uint8Array): PeerFrame {
  const reader = new Reader(bytes);
  const tag = reader.u8();
  switch (tag) {
    case tags.hello:
      return { type: 'hello', to: reader.text(), self: readHandshakeInfo(reader) };
    case tags.welcome:
      return {
        type: 'welcome',
        self: readHandshakeInfo(reader),
        ...readTime(reader),
        ...(reader.atEnd ? {} : { quotaBytes: reader.number() }),
        ...readDiskLimit(reader),
        ...(reader.atEnd ? {} : { takesQuestions: reader.flag() }),
      };
    case tags.refusal: {
      const kind = refusalKinds[reader.u8()];
      if (kind === undefined) throw new DecodeError('unknown rejection type');
      return { type: 'refusal', kind, sentence: reader.text(), fresh: reader.flag() };
    }
    case tags.inquiry:
      return { type: 'inquiry' };
    case tags.ping:
      return { type: 'ping', requests: reader.atEnd ? undefined : readTotals(reader) };
    case tags.pong:
      return {
        type: 'pong',
        ...readTime(reader),
        ...readDiskLimit(reader),
        ...(reader.atEnd ? {} : { unhealthy: reader.text() }),
      };
    case tags.inquiryReply:
      return {
        type: 'inquiryReply',
        registeredDirectory: reader.text(),
        isMember: reader.flag(),
        asOf: reader.number(),
      };
    case tags.lookup:
      return reader.atEnd ? { type: 'lookup' } : { type: 'survey', self: readPeerInfo(reader) };
    case tags.surveyReply:
      return { type: 'surveyReply', self: readPeerInfo(reader) };
    case tags.lookupReply: {
      const clusterId = reader.text();
      const members: LookedUpMember[] = [];
      for (let left = listLength(reader); left > 0; left--) members.push(readMember(reader));
      return { type: 'lookupReply', clusterId, members };
    }
    case tags.changeRequest:
      return { type: 'changeRequest', number: reader.number(), text: reader.text() };
    case tags.changeReply:
      return { type: 'changeReply', number: reader.number(), text: reader.text() };
    case tags.question:
      return { type: 'question', number: reader.number(), text: reader.text() };
    case tags.answer:
      return { type: 'answer', number: reader.number(), text: reader.text() };
    case tags.messages: {
      const messages: Message[] = [];
      for (let left = listLength(reader); left > 0; left--) messages.push(readMessage(reader));
      if (messages.length > 0 || reader.atEnd) return { type: 'messages', messages };
      return { type: 'handoff', revision: reader.number(), key: reader.string() };
    }
    case tags.snapshotBegin:
      return { type: 'snapshotBegin', term: reader.number(), meta: readMeta(reader) };
    case tags.snapshotChunk:
      return {
        type: 'snapshotChunk',
        index: reader.number(),
        number: reader.number(),
        chunk: reader.bytes(),
      };
    case tags.snapshotEnd:
      return { type: 'snapshotEnd', index: reader.number(), count: reader.number() };
    case tags.snapshotReply:
      return { type: 'snapshotReply', ok: reader.flag() };
    default:
      throw new DecodeError(`unknown peer frame type: ${tag}`);
  }
}

function writeTime(writer: Writer, { wallMs }: { readonly wallMs?: number }): void {
  if (wallMs !== undefined) writer.number(Math.max(0, Math.floor(wallMs)));
}

function readTime(reader: Reader): { readonly wallMs?: number } {
  return reader.atEnd ? {} : { wallMs: reader.number() };
}

function writeDiskLimit(writer: Writer, { diskBytes }: { readonly diskBytes?: number }): void {
  if (diskBytes === undefined) return;
  writer.number(Math.min(Math.max(0, Math.floor(diskBytes)), Number.MAX_SAFE_INTEGER));
}

function readDiskLimit(reader: Reader): { readonly diskBytes?: number } {
  return reader.atEnd ? {} : { diskBytes: reader.number() };
}

function writeTotals(writer: Writer, { atMs, counts }: RequestTotals): void {
  writer.number(atMs).number(counts.length);
  for (const count of counts) writer.number(count);
}

function readTotals(reader: Reader): RequestTotals {
  const atMs = reader.number();
  return { atMs, counts: Array.from({ length: reader.count() }, () => reader.number()) };
}

function writeMember(writer: Writer, member: LookedUpMember): void {
  writer.text(member.memberId).text(member.name).text(member.peerAddress);
  writer.text(member.clientAddress).flag(member.isBound).text(member.replaces);
}

function readMember(reader: Reader): LookedUpMember {
  return {
    memberId: reader.text(),
    name: reader.text(),
    peerAddress: reader.text(),
    clientAddress: reader.text(),
    isBound: reader.flag(),
    replaces: reader.text(),
  };
}

function writePeerInfo(writer: Writer, self: PeerInfo): void {
  writer.u8(stages.indexOf(self.stage)).text(self.name).text(self.address);
  writer.text(self.clusterId).text(self.historyId);
  for (const list of [self.formerClusterIds, self.awaited]) {
    writer.number(list.length);
    for (const text of list) writer.text(text);
  }
}

function readPeerInfo(reader: Reader): PeerInfo {
  const stage = stages[reader.u8()];
  if (stage === undefined) throw new DecodeError('unknown member stage');
  const texts = (): string[] => Array.from({ length: listLength(reader) }, () => reader.text());
  return {
    stage,
    name: reader.text(),
    address: reader.text(),
    clusterId: reader.text(),
    historyId: reader.text(),
    formerClusterIds: texts(),
    awaited: texts(),
  };
}

function writeHandshakeInfo(writer: Writer, self: HandshakeInfo): void {
  // The protocol version comes first, so that every build can detect a different format.
  writer.number(self.protocol);
  writer.text(self.clusterId).text(self.initialCluster).text(self.memberId);
  writer.text(self.directoryId).text(self.name);
  writer.text(self.peerAddress).text(self.clientAddress).flag(self.fresh);
  writer.number(self.versions.lowest).number(self.versions.highest).number(self.clusterVersion);
}

function readHandshakeInfo(reader: Reader): HandshakeInfo {
  return {
    protocol: reader.number(),
    clusterId: reader.text(),
    initialCluster: reader.text(),
    memberId: reader.text(),
    directoryId: reader.text(),
    name: reader.text(),
    peerAddress: reader.text(),
    clientAddress: reader.text(),
    fresh: reader.flag(),
    versions: { lowest: reader.number(), highest: reader.number() },
    clusterVersion: reader.number(),
  };
}

export function handshakeInfoOf(
  member: Omit<HandshakeInfo, 'protocol' | 'fresh' | 'versions' | 'clusterVersion'>,
  state: { readonly fresh: boolean; readonly applied: boolean; readonly machine: Machine },
): HandshakeInfo {
  const { fresh, applied, machine } = state;
  return {
    protocol: peerProtocolVersion,
    clusterId: member.clusterId,
    initialCluster: member.initialCluster,
    memberId: member.memberId,
    directoryId: member.directoryId,
    name: member.name,
    peerAddress: member.peerAddress,
    clientAddress: member.clientAddress,
    fresh,
    versions: machine.build.versions,
    clusterVersion: applied ? machine.clusterVersion : 0,
  };
}
