import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Client, type KeyValue } from '@lockstep/client';
import { bytesFromText } from '@lockstep/client/internal/protocol';
import { type StartOptions, startMember } from '@lockstep/server';
import {
  Migration,
  type MigrationEvent,
  type MigrationResult,
} from '@lockstep/server/internal/migration';
import { TcpProxy } from '../../../test/support/network/tcp-proxy.ts';
import type { MigrationOptions } from '../../src/etcd/migration/migration.ts';

/** A cluster of one member, which migrations reach through a proxy. */
export class MigrationSide {
  readonly client: Client;
  readonly proxy: TcpProxy;
  /** Migrations to this cluster, which are stopped after the test. */
  readonly runs: MigrationRun[] = [];

  private constructor(client: Client, proxy: TcpProxy) {
    this.client = client;
    this.proxy = proxy;
  }

  static async start(t: TestContext, settings: StartOptions = {}): Promise<MigrationSide> {
    const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-migration-'));
    const options = { dataDir, walSegmentBytes: 1024 * 1024, ...settings };
    const member = await startMember({ ...options, listen: '127.0.0.1:0' });
    const client = new Client({ endpoints: member.clientAddress });
    const proxy = await TcpProxy.start(member.clientAddress);
    const side = new MigrationSide(client, proxy);
    t.after(async () => {
      for (const { migration, result } of side.runs) {
        migration.stop();
        await result.catch(() => {});
      }
      proxy.close();
      await client.close();
      await member.close();
      rmSync(dataDir, { recursive: true, force: true });
    });
    return side;
  }

  /** Returns all key-value pairs without revisions, which a migration does not preserve. */
  async content(prefix: string): Promise<unknown[]> {
    const found: unknown[] = [];
    for await (const { keyBytes, valueBytes, lease } of this.client.scan({ prefix })) {
      found.push([Buffer.from(keyBytes).toString('latin1'), hashOf(valueBytes), lease]);
    }
    return found;
  }
}

function hashOf(value: KeyValue['valueBytes']): string {
  const text = Buffer.from(value).toString('latin1');
  return text.length < 100 ? text : `${text.length} bytes, ${text.slice(0, 20)}...`;
}

export class MigrationRun {
  readonly events: MigrationEvent[] = [];
  readonly migration: Migration;
  readonly result: Promise<MigrationResult>;
  readonly #news = new EventEmitter();

  constructor(
    from: MigrationSide,
    to: MigrationSide,
    options: Partial<Omit<MigrationOptions, 'prefix'>> & { readonly prefix?: string } = {},
  ) {
    const { prefix: text = 'app/', ...others } = options;
    const prefix = bytesFromText(text);
    assert.ok(prefix !== undefined);
    this.migration = new Migration({
      source: { endpoints: [from.proxy.address], callTimeoutMs: 5_000 },
      target: { endpoints: [to.proxy.address], callTimeoutMs: 5_000 },
      locks: 'refuse',
      overwrite: false,
      lowerRevision: false,
      advance: (revision) => to.client.compact(revision, { advance: true }),
      ...others,
      prefix,
      tell: (event) => {
        this.events.push(event);
        this.#news.emit('event');
      },
    });
    this.result = this.migration.run();
    this.result.catch(() => {});
    to.runs.push(this);
  }

  /**
   * Resolves when the migration has reported an event of this type; `from` skips the first events.
   */
  async reported(type: MigrationEvent['type'], from = 0): Promise<void> {
    while (!this.events.slice(from).some((event) => event.type === type)) {
      await Promise.race([once(this.#news, 'event'), this.result]);
    }
  }

  /** The revision to which the target was advanced. */
  get raisedTo(): number {
    const raised = this.events.findLast((event) => event.type === 'raised');
    return raised?.revision ?? 0;
  }

  finish(): Promise<MigrationResult> {
    this.migration.finish();
    return this.result;
  }
}

export function migrated(...args: ConstructorParameters<typeof MigrationRun>) {
  return new MigrationRun(...args).finish();
}
