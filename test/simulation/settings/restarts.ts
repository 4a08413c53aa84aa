/**
 * A restart changes no setting. Two replicas follow one folder. From time to time one loses its
 * connection and the other stops, and when both are back they must have the same settings.
 */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, type Dial, op } from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { Random } from '../../support/random.ts';
import { fileOf, firstValues, schemas, typos, validValues } from './schemas.ts';
import { type Backup, Store } from './store.ts';

const absences = 10;

/** Returns how often the replicas were compared in each state. */
export async function compareRestarts(seed: number): Promise<Record<string, number>> {
  const store = await Store.start(seed);
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-restarts-'));
  const run = new Run(seed, store, join(directory, 'app.cache'));
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return await run.play();
  } catch (error) {
    throw new Error([`seed ${seed}`, ...run.steps, String(error)].join('\n'), { cause: error });
  } finally {
    await run.close();
    await store.cluster.close();
    process.emitWarning = emitWarning;
    rmSync(directory, { recursive: true });
  }
}

interface Replica {
  readonly client: Client;
  readonly document: LiveDocument<unknown>;
}

class Run {
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #store: Store;
  readonly #cacheFile: string;
  readonly #options: object;
  /** The folders that operators write to: the document's own, and possibly its defaults. */
  readonly #folders: readonly string[];
  readonly #cable: Cable;
  readonly #backups: Backup[] = [];
  readonly #counts: Record<string, number> = {};
  #running: Replica | undefined;
  #restarted: Replica | undefined;

  constructor(seed: number, store: Store, cacheFile: string) {
    const random = new Random(seed);
    const names = Object.keys(schemas);
    const name = names[seed % names.length];
    const defaults = random.below(4) === 0 ? 'common/' : undefined;
    const fallback = random.below(2) === 0 ? fileOf({ ...firstValues, keep: 2 }) : undefined;
    this.steps.push(JSON.stringify({ schema: name, defaults, hasFallback: !!fallback }));
    this.#random = random;
    this.#store = store;
    this.#cacheFile = cacheFile;
    this.#options = { schema: schemas[name], defaults, fallback };
    this.#folders = defaults === undefined ? ['app/'] : ['app/', 'app/', defaults];
    this.#cable = new Cable(store.cluster.clientOptions().dial);
  }

  async play(): Promise<Record<string, number>> {
    const startsEmpty = this.#options.schema === schemas.defaulted && this.#random.below(2) === 0;
    if (!startsEmpty) await this.#store.import('app/', fileOf(firstValues));
    this.#backups.push(await this.#store.backUp());
    this.#running = await this.#open({ dial: this.#cable.dial }, {});
    await this.#startReplica();
    for (let count = 0; count < absences; count++) {
      for (let left = this.#random.below(3); left > 0; left--) {
        await this.#change();
        this.#compare('running');
      }
      await this.#leaveAndReturn();
    }
    return this.#counts;
  }

  async close(): Promise<void> {
    for (const replica of [this.#running, this.#restarted]) if (replica) await stop(replica);
  }

  async #leaveAndReturn(): Promise<void> {
    const store = this.#store;
    const hasLostKeys = this.#running.document.staleReason === 'data-lost';
    this.steps.push('one replica disconnects, and the other stops');
    this.#cable.unplug();
    await stop(this.#restarted);
    this.#restarted = undefined;
    for (let left = this.#random.below(4); left > 0; left--) await this.#change();
    // Only a replay shows that a lost key was written and deleted again. A restarted replica never
    // gets one (see the known limitations), so it is compared with a replica that doesn't either.
    if (hasLostKeys || this.#random.below(4) === 0) await store.compact();
    const isOutage = this.#random.below(3) === 0;
    this.steps.push(isOutage ? 'both return during an outage' : 'both return');
    if (isOutage) store.stop();
    this.#cable.plugIn();
    await this.#startReplica();
    if (isOutage) this.#compare('restarted');
    await (isOutage ? store.restart() : store.awaitClients());
    this.#compare('restarted');
  }

  async #startReplica(): Promise<void> {
    this.#restarted = await this.#open({}, { cacheFile: this.#cacheFile });
  }

  async #open(clientOptions: object, options: object): Promise<Replica> {
    const { cluster } = this.#store;
    const client = cluster.client(clientOptions);
    const opening = LiveDocument.open(client, 'app/', { ...this.#options, ...options });
    return { client, document: await cluster.advanceUntil(opening) };
  }

  #compare(when: string): void {
    const [expected, actual] = [this.#running, this.#restarted].map(({ document }) => ({
      value: document.value,
      staleReason: document.staleReason,
    }));
    assert.deepEqual(actual, expected);
    const state = `${when}, ${expected.staleReason ?? 'up to date'}`;
    this.#counts[state] = (this.#counts[state] ?? 0) + 1;
  }

  #change(): Promise<void> {
    const [store, random] = [this.#store, this.#random];
    const pick = (items) => items[random.below(items.length)];
    const folder = pick(this.#folders);
    const name = pick(Object.keys(validValues));
    const [typoName, typo] = pick(Object.entries(typos));
    const values = Object.fromEntries(
      Object.entries(validValues).flatMap(([key, all]) =>
        random.below(12) === 0 ? [] : [[key, pick(all)]],
      ),
    );
    const put = (key: string, value: unknown) => {
      this.steps.push(`put ${folder}${key} ${value}`);
      // Members reject a plain put of some typos, but a transaction still brings them to readers.
      const success = [op.put(folder + key, String(value))];
      return store.change((client) => client.txn({ success }));
    };
    const remove = (start: string) => {
      this.steps.push(`delete ${folder}${start}*`);
      return store.change((client) => client.delete({ prefix: folder + start }));
    };
    const load = (content: Record<string, unknown>) => {
      const deletes = random.below(4) > 0;
      this.steps.push(`import ${folder} ${JSON.stringify(content)}${deletes ? ' --delete' : ''}`);
      return store.import(folder, fileOf(content), deletes);
    };
    const backUp = async () => {
      this.steps.push(`save backup ${this.#backups.length}`);
      this.#backups.push(await store.backUp());
    };
    const restore = () => {
      const at = random.below(this.#backups.length);
      this.steps.push(`restore backup ${at}`);
      return store.restore(this.#backups[at]);
    };
    const loseData = () => {
      // A wiped store reverts to its first cluster ID. To a client that started after the restore,
      // that is another cluster, which it never follows.
      if (store.isRestored && this.#restarted !== undefined) return backUp();
      this.steps.push('lose the data');
      return store.loseData();
    };
    const weighted: [number, () => Promise<void>][] = [
      [6, () => put(name, pick(validValues[name]))],
      [2, () => put(typoName, typo)],
      [4, () => load(values)],
      [2, () => load({ ...values, [typoName]: typo })],
      [2, () => remove(name)],
      [2, () => remove(pick(['db/', 'pool/', 'blocked/']))],
      [1, () => remove('')],
      [1, backUp],
      [1, restore],
      [2, loseData],
    ];
    return pick(weighted.flatMap(([weight, change]) => Array(weight).fill(change)))();
  }
}

async function stop({ client, document }: Replica): Promise<void> {
  await document[Symbol.asyncDispose]();
  await client.close({ drainMs: 0 });
}

/** One client's connection to the store. */
class Cable {
  readonly dial: Dial;
  #isPluggedIn = true;
  #drop = () => {};

  constructor(dial: Dial) {
    this.dial = (url, handler) => {
      const end = () => handler.closed({ reason: 'unplugged', inOrder: false });
      if (!this.#isPluggedIn) {
        queueMicrotask(end);
        return { send() {}, close() {} };
      }
      const transport = dial(url, handler);
      this.#drop = () => {
        transport.close();
        end();
      };
      return transport;
    };
  }

  unplug(): void {
    this.#isPluggedIn = false;
    this.#drop();
  }

  plugIn(): void {
    this.#isPluggedIn = true;
  }
}
