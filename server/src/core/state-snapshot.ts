import type { Alarm, Epoch } from '@lockstep/client/protocol';
import { writeAuth } from './auth/auth-codec.ts';
import type { AuthState } from './auth/auth-state.ts';
import { Writer } from './base/codec.ts';
import {
  archiveSince,
  authVersion,
  epochsVersionMin,
  historyVersion,
  leaseUserSince,
  promotionsSince,
} from './cluster/cluster-version.ts';
import type { HashCheckView } from './cluster/hash-check.ts';
import type { MemberRecord } from './cluster/member-table.ts';
import type { Reply } from './commands/reply.ts';
import { writeAlarms, writeReply } from './commands/reply-codec.ts';
import type { ClientRecord } from './commands/reply-table.ts';
import type { LeaseView } from './lease/lease-table.ts';
import type { LeaseRecord } from './lease/types.ts';
import { writeMessage } from './messages/log-codec.ts';
import { count, list, Message, since, text, texts } from './messages/message-schema.ts';
import { keyValueMessage } from './messages/requests.ts';
import type { History } from './model.ts';
import { type ArchiveContent, archiveCursorsMessage } from './mvcc/archive.ts';
import { pageMessage } from './mvcc/archive-page.ts';
import type { StoreContent } from './mvcc/store-view.ts';

/**
 * The formats of an image (the serialized state). The format depends on the cluster version, not on
 * the build, because members with different builds must compute the same hash and read each other's
 * snapshots. `first` is for cluster version 1. `versioned`, for all later versions, begins with the
 * cluster version.
 */
export const imageFormats = { first: 2, versioned: 3 } as const;
/** A chunk ends when it reaches this size. A large value may make it longer. */
const chunkBytes = 128 * 1024;
/**
 * The section tags, stored in each chunk's first byte. Leases must be written before the keys
 * attached to them.
 */
export const sections = {
  header: 1,
  members: 2,
  events: 3,
  end: 4,
  base: 5,
  leases: 6,
  replies: 7,
  status: 8,
  auth: 9,
  history: 10,
  archiveMarks: 11,
  archivePages: 12,
  marks: 13,
} as const;

export const leaseMessage: Message<LeaseRecord> = new Message({
  id: text(),
  ttl: count(),
  remaining: count(),
  renewals: count(),
  user: since(leaseUserSince, text()),
});

export const historyMessage: Message<History> = new Message({
  id: text(),
  formerClusterIds: texts(),
  epochs: since(
    epochsVersionMin,
    list(0, new Message<Epoch>({ term: count(), revision: count() })),
  ),
});

export const watermarksMessage = new Message({
  /** The time of the latest write, in seconds. */
  time: count(),
  /** The log index of the latest erasure. No file may retain entries or state from before it. */
  erasedIndex: count(),
});

export type Watermarks = Readonly<typeof watermarksMessage.empty>;

export interface MachineTables {
  readonly clusterVersion: number;
  readonly store: StoreContent;
  readonly archive: ArchiveContent;
  readonly leases: LeaseView;
  readonly replies: readonly ClientRecord<Reply>[];
  readonly members: readonly MemberRecord[];
  readonly alarms: readonly Alarm[];
  readonly hashCheck: HashCheckView;
  readonly auth: AuthState;
  readonly history: History;
  readonly marks: Watermarks;
}

/**
 * A point-in-time view of the whole state, serialized in chunks while the state machine keeps
 * applying entries.
 */
export class MachineImage {
  readonly #tables: MachineTables;

  constructor(tables: MachineTables) {
    this.#tables = tables;
  }

  /** Idempotent. */
  release(): void {
    this.#tables.store.release();
  }

  /**
   * Serializes the state, and releases the image when done. Each chunk can be decoded separately,
   * and may reuse the previous chunk's buffer.
   */
  *chunks(): Generator<Uint8Array> {
    try {
      yield* this.#sections();
    } finally {
      this.release();
    }
  }

  *#sections(): Generator<Uint8Array> {
    const { clusterVersion, store, leases, replies, members, alarms, hashCheck, auth, history } =
      this.#tables;
    const header = new Writer().u8(sections.header);
    if (clusterVersion === 1) header.u8(imageFormats.first);
    else header.u8(imageFormats.versioned).number(clusterVersion);
    yield header
      .number(store.revision)
      .number(store.compactRevision)
      .number(store.eventCount)
      .finish();
    yield membersChunk(members, clusterVersion >= promotionsSince);
    yield statusChunk(alarms, hashCheck);
    const withAuth = clusterVersion >= authVersion;
    if (withAuth) yield authChunk(auth, clusterVersion);
    const write =
      <Value extends object>(described: Message<Value>) =>
      (writer: Writer, item: Value): void =>
        writeMessage(writer, described, item, clusterVersion);
    if (clusterVersion >= historyVersion) {
      yield* listChunks(sections.history, [history], write(historyMessage));
    }
    if (clusterVersion >= epochsVersionMin) {
      yield* listChunks(sections.marks, [this.#tables.marks], write(watermarksMessage));
    }
    yield* listChunks(sections.leases, leases.records(), write(leaseMessage));
    yield* listChunks(sections.replies, replies, (writer, client) =>
      writeClient(writer, client, clusterVersion),
    );
    yield* listChunks(sections.base, store.base(), write(keyValueMessage));
    yield* listChunks(sections.events, store.events(), write(keyValueMessage));
    if (clusterVersion >= archiveSince) {
      const { archive } = this.#tables;
      yield* listChunks(sections.archiveMarks, [archive.marks], write(archiveCursorsMessage));
      yield* listChunks(sections.archivePages, archive.pages(), write(pageMessage));
    }
    yield new Writer(1).u8(sections.end).finish();
  }
}

function* listChunks<Item>(
  section: number,
  items: Iterable<Item>,
  write: (writer: Writer, item: Item) => void,
): Generator<Uint8Array> {
  const writer = new Writer(4096).u8(section);
  for (const item of items) {
    write(writer, item);
    if (writer.length < chunkBytes) continue;
    yield writer.written();
    writer.reset();
    writer.u8(section);
  }
  if (writer.length > 1) yield writer.written();
}

function writeClient(writer: Writer, client: ClientRecord<Reply>, version: number): void {
  writer.text(client.clientId);
  if (version >= authVersion) writer.text(client.user);
  writer.number(client.lastActive).number(client.ackedBelow).number(client.replies.length);
  for (const { sequence, revision, bytes, reply } of client.replies) {
    writer
      .number(sequence)
      .number(revision)
      .number(bytes)
      .flag(reply !== undefined);
    if (reply !== undefined) writeReply(writer, reply, version);
  }
}

function statusChunk(alarms: readonly Alarm[], hashCheck: HashCheckView): Uint8Array {
  const writer = new Writer().u8(sections.status);
  writeAlarms(writer, alarms);
  writer.number(hashCheck.check).number(hashCheck.reports.length);
  for (const { memberId, hash } of hashCheck.reports) writer.text(memberId).number(hash);
  return writer.finish();
}

function authChunk(auth: AuthState, version: number): Uint8Array {
  const writer = new Writer(4096).u8(sections.auth);
  writeAuth(writer, auth, version);
  return writer.finish();
}

function membersChunk(members: readonly MemberRecord[], promotions: boolean): Uint8Array {
  const writer = new Writer().u8(sections.members).number(members.length);
  for (const member of members) {
    writer
      .text(member.memberId)
      .text(member.name)
      .text(member.peerAddress)
      .text(member.clientAddress)
      .text(member.directoryId);
    if (!promotions) continue;
    writer.flag(member.promotion !== undefined).text(member.promotion?.replaces ?? '');
  }
  return writer.finish();
}
