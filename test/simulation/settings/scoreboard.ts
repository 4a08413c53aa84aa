/**
 * Tables of workloads for rules that trade one case against another. Each row has its intended
 * result. A row that Lockstep is known to get wrong also has its actual result, so that a change in
 * either direction fails the test until the table shows it.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, compare, op } from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { GuardedWrite, planOf } from '@lockstep/editing';
import { revertComparison } from '@lockstep/editing/moves';
import { DocumentFile } from '@lockstep/editing/read';
import { readFolder, renderedFile } from '@lockstep/editing/write';
import { checkSchemas } from '../../../cli/src/configuration/schema-check.ts';
import { warningsOf } from '../../support/warnings.ts';
import type { Store } from './store.ts';

export interface Expectation {
  readonly intended: string;
  /** Marks a known exception. */
  readonly actual?: string;
}

export function row(name: string, expected: string | Expectation, run: (t) => Promise<string>) {
  const { intended, actual } = typeof expected === 'string' ? { intended: expected } : expected;
  assert.notEqual(actual, intended, name);
  const exception = actual === undefined ? '' : ` (known exception: ${actual})`;
  test(`${name}: ${intended}${exception}`, async (t) => {
    warningsOf(t);
    assert.equal(await run(t), actual ?? intended);
  });
}

export const show = (value: unknown): string => `${JSON.stringify(value)}`.replaceAll('"', '');

/** Describes a replica's value and `staleReason`. */
export function stateOf(replica: LiveDocument | undefined, pick): string {
  if (replica === undefined) return 'no start';
  return [show(pick(replica.value)), replica.staleReason ?? []].flat().join(' ');
}

/** One folder, with the functions behind the CLI's commands and the console's buttons. */
export class Folder {
  store: Pick<Store, 'cluster' | 'change'>;
  readonly prefix: string;
  /** True once a folder schema has rejected a write. */
  wasRejected = false;
  #hasSchema = false;
  readonly #replicas: [LiveDocument | undefined, Client][] = [];

  constructor(store: Store, prefix = 'app/') {
    this.store = store;
    this.prefix = prefix;
  }

  get parent(): string {
    return this.prefix.slice(0, -'app/'.length);
  }

  /** Writes one key at a time. A nested object becomes a section. */
  async put(values: object, into = this.prefix): Promise<void> {
    for (const [name, value] of Object.entries(values)) {
      if (typeof value === 'object') await this.put(value, `${into}${name}/`);
      else await this.#change((client) => client.put(into + name, `${value}`));
    }
  }

  delete(name: string): Promise<void> {
    const key = this.prefix + name;
    return this.#change((client) => client.delete(key.endsWith('/') ? { prefix: key } : key));
  }

  deleteInConsole(name: string): Promise<void> {
    const key = this.prefix + name;
    return this.#change(async (client) => {
      const isUnchanged = compare.modRevision(key, '=', (await client.get(key)).modRevision);
      await client.txn({ compare: [isUnchanged], success: [op.delete(key)] });
    });
  }

  /** Does what `import --merge` does. */
  async import(document: object, into = this.prefix, deletes = false): Promise<void> {
    const file = new DocumentFile(Buffer.from(JSON.stringify(document)), 'json', into);
    const comparisonOf = (client) => file.comparison(client, deletes ? 'delete' : 'keep', () => {});
    if (this.#hasSchema && deletes) {
      await using client = this.store.cluster.client();
      const plan = await planOf(client, await comparisonOf(client), () => {});
      await checkSchemas(client, plan, { isWritten: true, isImport: true, note() {} }).catch(
        this.#noteRejection,
      );
      if (this.wasRejected) return;
    }
    await this.#apply(comparisonOf);
  }

  /** Does what `import --delete` does. */
  replace(document: object, into = this.prefix): Promise<void> {
    return this.import(document, into, true);
  }

  revert(moment: number, until?: number): Promise<void> {
    const selector = { prefix: this.prefix };
    const request = { selector, moment, until, isPartial: false, note() {} };
    return this.#apply((client) => revertComparison(client, request));
  }

  async setSchema(schema: object): Promise<void> {
    // Time must stand still, because the member loads its validator in real time.
    await using client = this.store.cluster.client();
    await client.put(`.lockstep-schema/${this.prefix}`, JSON.stringify(schema));
    this.#hasSchema = true;
  }

  revision(): Promise<number> {
    return this.#read(async (client) => (await client.range('elsewhere')).header.revision);
  }

  async names(): Promise<string[]> {
    const { kvs } = await this.#read((client) => client.range({ prefix: this.prefix }));
    return kvs.map(({ key }) => key.slice(this.prefix.length)).filter((name) => name[0] !== '.');
  }

  async export(): Promise<object> {
    const { values, outer } = await this.#read((client) =>
      readFolder(client, { prefix: this.prefix }),
    );
    const { files } = renderedFile('', values, { format: 'json', nested: true, outer });
    return JSON.parse(Buffer.from(files.get('')).toString());
  }

  /** Starts a replica. Returns undefined if its schema rejects the folder. */
  async open(options: object): Promise<LiveDocument | undefined> {
    const { cluster } = this.store;
    const client = cluster.client();
    const replica = await cluster
      .advanceUntil(LiveDocument.open(client, this.prefix, options))
      .catch((error) => assert.equal(error.code, 'undecodable'));
    this.#replicas.push([replica, client]);
    return replica;
  }

  async stopReplicas(): Promise<void> {
    for (const [replica, client] of this.#replicas.splice(0)) {
      await replica?.[Symbol.asyncDispose]();
      await client.close({ drainMs: 0 });
    }
  }

  #change(write: (client: Client) => PromiseLike<unknown>): Promise<void> {
    return this.store.change(write).catch(this.#noteRejection);
  }

  readonly #noteRejection = (error): void => {
    if (error.code !== 'schema_violation') throw error;
    this.wasRejected = true;
  };

  #apply(comparisonOf): Promise<void> {
    return this.#change(async (client) => {
      const plan = await planOf(client, await comparisonOf(client), () => {});
      await new GuardedWrite(client, plan).run(new AbortController().signal);
    });
  }

  async #read<Result>(read: (client: Client) => PromiseLike<Result>): Promise<Result> {
    let result: Result;
    await this.store.change(async (client) => {
      result = await read(client);
    });
    return result;
  }
}
