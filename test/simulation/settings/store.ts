/** A one-member store that an operator can import into, back up, restore and wipe. */

import type { Client } from '@lockstep/client';
import { GuardedWrite, planOf } from '@lockstep/editing';
import { DocumentFile } from '@lockstep/editing/read';
import {
  recordsOf,
  singleMemberIds,
  startNewCluster,
} from '../../../server/src/backup/new-cluster.ts';
import { writeMemberFiles } from '../../../server/src/backup/restore.ts';
import { membershipOf } from '../../../server/src/core/raft/membership.ts';
import {
  buildOf,
  genesisIndex,
  genesisTerm,
  restoreMachine,
} from '../../../server/src/member/bootstrap.ts';
import { anyone } from '../../../server/src/service/caller.ts';
import type { Service } from '../../../server/src/service/service.ts';
import { BackupDecoder } from '../../../server/src/storage/snapshots/backup-decoder.ts';
import { checkOptions } from '../../../server/testing/cluster-options.ts';
import { TestCluster } from '../../../server/testing/test-cluster.ts';

export interface Backup {
  readonly clusterId: string;
  readonly chunks: readonly Uint8Array[];
}

/** Long enough for an election, and for every client to reconnect. */
const recoveryMs = 12_000;

export class Store {
  readonly cluster: TestCluster;
  /** True from a restore until the next data loss. */
  isRestored = false;
  #service: Service | undefined;
  #client: Client | undefined;
  #restores = 0;

  static async start(seed = 1): Promise<Store> {
    const store = new Store(seed);
    await store.cluster.start();
    return store;
  }

  private constructor(seed: number) {
    this.cluster = new TestCluster(checkOptions({ members: 1, seed }), (service) => {
      this.#service = service;
      return service;
    });
  }

  /** Makes a change as an operator, and waits until connected clients have seen it. */
  async change(write: (client: Client) => PromiseLike<unknown>): Promise<void> {
    this.#client ??= this.cluster.client();
    await this.cluster.advanceUntil(write(this.#client));
    await this.cluster.advance(100);
  }

  /** Does what `lockstep import` does. */
  import(folder: string, document: object, deletes = true): Promise<void> {
    const file = new DocumentFile(Buffer.from(JSON.stringify(document)), 'json', folder);
    return this.change(async (client) => {
      const comparison = await file.comparison(client, deletes ? 'delete' : 'keep', () => {});
      const plan = await planOf(client, comparison, () => {});
      await new GuardedWrite(client, plan).run(new AbortController().signal);
    });
  }

  compact(): Promise<void> {
    return this.change(async (client) => {
      const { header } = await client.put('elsewhere', '');
      await client.compact(header.revision);
    });
  }

  async backUp(): Promise<Backup> {
    // Without a connected client, the cluster advances without running promise callbacks.
    await this.change((client) => client.get('elsewhere'));
    const read = async (): Promise<Backup> => {
      const chunks: Uint8Array[] = [];
      const decoder = new BackupDecoder('backup', (chunk) => chunks.push(chunk.slice()));
      const stream = await this.#service.snapshot(anyone, {});
      for (let bytes = await stream.next(); bytes; bytes = await stream.next()) decoder.push(bytes);
      return { clusterId: decoder.finish().clusterId, chunks };
    };
    return this.cluster.advanceUntil(read());
  }

  async restore({ clusterId: former, chunks }: Backup): Promise<void> {
    const { name, disk } = this.#wipe();
    const member = { name, address: this.cluster.peerAddress(name) };
    const directoryId = `restore ${++this.#restores}`;
    const { clusterId, memberIds } = singleMemberIds(member, former, directoryId);
    const records = recordsOf([member], memberIds);
    const [machine, bump] = [
      restoreMachine({ chunks: () => chunks }, buildOf({})),
      this.#restores * 1_000_000,
    ];
    startNewCluster(machine, records, { clusterId: former, keepsReplies: false, bump });
    const written = writeMemberFiles(disk, {
      identity: { clusterId, memberId: memberIds[0], directoryId, name, origin: 'recovered' },
      machine,
      snapshot: { index: genesisIndex, term: genesisTerm, membership: membershipOf(memberIds) },
      segmentBytes: 65_536,
    });
    await this.cluster.advanceUntil(written);
    this.isRestored = true;
    await this.restart();
  }

  async loseData(): Promise<void> {
    this.#wipe();
    this.isRestored = false;
    await this.restart();
  }

  stop(): void {
    this.cluster.members[0].kill();
    void this.#client?.close({ drainMs: 0 });
    this.#client = undefined;
  }

  async restart(): Promise<void> {
    this.cluster.members[0].restart();
    await this.awaitClients();
  }

  awaitClients(): Promise<void> {
    return this.cluster.advance(recoveryMs);
  }

  #wipe() {
    this.stop();
    const [member] = this.cluster.members;
    for (const file of member.disk.list()) member.disk.remove(file);
    return member;
  }
}
