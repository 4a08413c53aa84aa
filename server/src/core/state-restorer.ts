import { readAuth } from './auth/auth-codec.ts';
import { DecodeError, Reader } from './base/codec.ts';
import { authVersion, checkSupported, promotionsSince } from './cluster/cluster-version.ts';
import type { HashReport } from './cluster/hash-check.ts';
import type { Promotion } from './cluster/member-table.ts';
import type { Reply } from './commands/reply.ts';
import { readAlarms, readReply } from './commands/reply-codec.ts';
import type { ClientRecord } from './commands/reply-table.ts';
import { readMessage } from './messages/log-codec.ts';
import { keyValueMessage } from './messages/requests.ts';
import type { KeyValue } from './model.ts';
import { archiveCursorsMessage } from './mvcc/archive.ts';
import { pageMessage } from './mvcc/archive-page.ts';
import { Machine } from './state-machine.ts';
import {
  historyMessage,
  imageFormats,
  leaseMessage,
  sections,
  watermarksMessage,
} from './state-snapshot.ts';

export class MachineRestorer {
  readonly #machine: Machine;
  readonly #mode: 'restore' | 'check';
  readonly #clients: ClientRecord<Reply>[] = [];
  /** One string for all versions by the same user, as before the snapshot. */
  readonly #authors = new Map<string, string>();
  #header: { revision: number; compactRevision: number; eventCount: number } | undefined;
  #eventCount = 0;
  #hasArchive = false;
  #ended = false;

  /**
   * @param machine an empty machine.
   * @param mode `check` finds the same errors, but keeps no keys, leases or replies.
   */
  constructor(machine = new Machine(), mode: 'restore' | 'check' = 'restore') {
    this.#machine = machine;
    this.#mode = mode;
  }

  /** The snapshot's store revision; undefined before the first chunk. */
  get revision(): number | undefined {
    return this.#header?.revision;
  }

  /**
   * @throws DecodeError if the chunk is invalid or out of order.
   * @throws ClusterVersionError if this build does not support the cluster version of the state.
   */
  push(chunk: Uint8Array): void {
    const reader = new Reader(chunk);
    const section = reader.u8();
    if ((section === sections.header) !== (this.#header === undefined)) {
      throw new DecodeError('a snapshot must start with a header and contain only one');
    }
    const { store, archive, leases, clusterVersion: version } = this.#machine;
    switch (section) {
      case sections.header:
        return this.#readHeader(reader);
      case sections.members:
        return this.#readMembers(reader);
      case sections.status:
        return this.#readStatus(reader);
      case sections.leases:
        return this.#readList(
          reader,
          () => readMessage(reader, leaseMessage, version),
          (lease) => leases.restore(lease),
        );
      case sections.replies:
        return this.#readList(
          reader,
          () => readClient(reader, version),
          (client) => this.#clients.push(client),
        );
      case sections.auth:
        return this.#machine.auth.restore(readAuth(reader, version));
      case sections.history:
        this.#machine.history = readMessage(reader, historyMessage, version);
        return;
      case sections.marks:
        this.#machine.marks = readMessage(reader, watermarksMessage, version);
        return;
      case sections.base:
        return this.#readList(
          reader,
          () => this.#readVersion(reader),
          (kv) => store.recordBase(kv),
        );
      case sections.events:
        return this.#readList(
          reader,
          () => {
            this.#eventCount++;
            return this.#readVersion(reader);
          },
          (kv) => store.record(kv),
        );
      case sections.archiveMarks:
        this.#hasArchive = true;
        return archive.restoreMarks(readMessage(reader, archiveCursorsMessage, version));
      case sections.archivePages:
        return this.#readList(
          reader,
          () => readMessage(reader, pageMessage, version),
          (page) => archive.restorePage(page),
        );
      case sections.end:
        this.#ended = true;
        return;
      default:
        throw new DecodeError(`unknown snapshot section ${section}`);
    }
  }

  #readList<Item>(reader: Reader, read: () => Item, keep: (item: Item) => void): void {
    while (!reader.atEnd) {
      const item = read();
      if (this.#mode === 'restore') keep(item);
    }
  }

  #readVersion(reader: Reader): KeyValue {
    const kv = readMessage(reader, keyValueMessage, this.#machine.clusterVersion);
    // Above 2^31, as after a restore, each revision is an object that both fields can share.
    if (kv.createRevision === kv.modRevision) kv.createRevision = kv.modRevision;
    if (kv.author !== '') kv.author = this.#sharedAuthor(kv.author);
    return kv;
  }

  #sharedAuthor(author: string): string {
    if (!this.#authors.has(author)) this.#authors.set(author, author);
    return this.#authors.get(author) as string;
  }

  #readHeader(reader: Reader): void {
    const format = reader.u8();
    if (format !== imageFormats.first && format !== imageFormats.versioned) {
      throw new DecodeError(
        `unknown snapshot format ${format}; this build supports formats up to ${imageFormats.versioned}`,
      );
    }
    const version = format === imageFormats.first ? 1 : reader.number();
    checkSupported(this.#machine.build.versions, version);
    this.#machine.raiseClusterVersion(version);
    this.#header = {
      revision: reader.number(),
      compactRevision: reader.number(),
      eventCount: reader.number(),
    };
  }

  #readMembers(reader: Reader): void {
    for (let left = reader.count(); left > 0; left--) {
      this.#machine.members.set({
        memberId: reader.text(),
        name: reader.text(),
        peerAddress: reader.text(),
        clientAddress: reader.text(),
        directoryId: reader.text(),
        promotion: this.#readPromotion(reader),
      });
    }
  }

  #readPromotion(reader: Reader): Promotion | undefined {
    if (this.#machine.clusterVersion < promotionsSince) return undefined;
    const hasPromotion = reader.flag();
    const replaces = reader.text();
    return hasPromotion ? { replaces } : undefined;
  }

  #readStatus(reader: Reader): void {
    for (const alarm of readAlarms(reader)) this.#machine.alarms.raise(alarm);
    const check = reader.number();
    const reports: HashReport[] = [];
    for (let left = reader.count(); left > 0; left--) {
      reports.push({ memberId: reader.text(), check, hash: reader.number() });
    }
    this.#machine.hashCheck.restore({ check, reports });
  }

  /** Call this after the last chunk. @throws DecodeError if chunks are missing. */
  finish(): Machine {
    const header = this.#header;
    const { store } = this.#machine;
    if (header !== undefined) store.restored(header.revision, header.compactRevision);
    if (!this.#ended || this.#eventCount !== header?.eventCount) {
      throw new DecodeError('the snapshot is truncated');
    }
    if (!this.#hasArchive) this.#machine.archive.clear(store);
    this.#machine.replies.restore(this.#clients);
    return this.#machine;
  }
}

function readClient(reader: Reader, version: number): ClientRecord<Reply> {
  const client = {
    clientId: reader.text(),
    user: version >= authVersion ? reader.text() : '',
    lastActive: reader.number(),
    ackedBelow: reader.number(),
  };
  const replies: ClientRecord<Reply>['replies'][number][] = [];
  for (let left = reader.count(); left > 0; left--) {
    const sequence = reader.number();
    const revision = reader.number();
    const bytes = reader.number();
    replies.push({
      sequence,
      revision,
      bytes,
      reply: reader.flag() ? readReply(reader, version) : undefined,
    });
  }
  return { ...client, replies };
}
