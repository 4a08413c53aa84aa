/**
 * The scoreboard for a cache file that has left its directory. Every store has the same endpoints,
 * and a copy looks like a moved volume. The intended results are model-labelled.
 *
 * A result reads "db skipPayment staleReason".
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { LiveDocument } from '@lockstep/config';
import { createTestCluster } from '@lockstep/server/testing';
import { row, stateOf } from './scoreboard.ts';

/** A replica's file, and the store that it finds at its endpoints. */
class Deployment {
  readonly #t;
  readonly #root = fs.mkdtempSync(join(tmpdir(), 'lockstep-copied-files-'));
  cacheFile = this.pathIn('first');
  cluster;

  constructor(t) {
    this.#t = t;
    t.after(() => fs.rmSync(this.#root, { recursive: true }));
  }

  pathIn(directory: string): string {
    fs.mkdirSync(join(this.#root, directory), { recursive: true });
    return join(this.#root, directory, 'app.cache');
  }

  async newStore(seed: number, values: object): Promise<void> {
    const cluster = await createTestCluster({ members: 1, seed });
    this.#t.after(() => cluster.close());
    this.cluster = cluster;
    // A store has no history ID during its first seconds.
    await cluster.advance(5_000);
    await this.put(values);
  }

  async put(values: object): Promise<void> {
    for (const [name, value] of Object.entries(values))
      await this.cluster.advanceUntil(this.cluster.client().put(`app/${name}`, `${value}`));
    await this.cluster.advance(100);
  }

  /** Starts a replica and stops it again. */
  async visit(meanwhile = async () => {}): Promise<string> {
    const { cluster, cacheFile } = this;
    await using replica = await cluster
      .advanceUntil(LiveDocument.open(cluster.client(), 'app/', { cacheFile }))
      .catch(({ name }) => assert.match(name, /^(Unavailable|Invalid)Error$/));
    await meanwhile();
    return stateOf(replica, ({ db, skipPayment = false }) => `${db} ${skipPayment}`);
  }

  copy(): void {
    const copy = this.pathIn('second');
    fs.copyFileSync(this.cacheFile, copy);
    this.cacheFile = copy;
  }
}

const files = {
  'its own file': () => {},
  'a copy': (app) => app.copy(),
  'a copy that has been used once': async (app) => {
    app.copy();
    await app.visit();
  },
  'a copy without an inode': (app) => {
    const { inode: _, ...content } = JSON.parse(fs.readFileSync(app.cacheFile, 'utf8'));
    fs.writeFileSync(app.cacheFile, JSON.stringify(content));
    app.copy();
  },
  'a renamed directory': (app) => {
    const directory = dirname(app.cacheFile);
    fs.renameSync(directory, `${directory}-renamed`);
    app.cacheFile = app.pathIn('first-renamed');
  },
  'a link to the file': (app) => {
    fs.symlinkSync(app.cacheFile, app.pathIn('release'));
    app.cacheFile = app.pathIn('release');
  },
  'a link to the directory': (app) => {
    const directory = dirname(app.cacheFile);
    fs.symlinkSync(directory, `${directory}-link`, 'junction');
    app.cacheFile = join(`${directory}-link`, 'app.cache');
  },
  'a directory that was recreated under a running replica': (app) =>
    app.visit(async () => {
      // Keeping the old directory prevents the reuse of its inode.
      fs.renameSync(dirname(app.cacheFile), `${dirname(app.cacheFile)}-old`);
      await app.put({ limit: 1 });
    }),
};

const stores = {
  'its store': () => {},
  'an outage': (app) => app.cluster.members[0].kill(),
  'data loss': (app) => app.newStore(2, {}),
  'production with fewer keys': (app) => app.newStore(2, { db: 'prod' }),
  'production with every key': (app) => app.newStore(2, { db: 'prod', skipPayment: false }),
  'an outage in production': async (app) => {
    await app.newStore(2, { db: 'prod' });
    app.cluster.members[0].kill();
  },
};

const covered = 'staging true unavailable';
const remembered = 'staging true data-lost';

for (const [file, store, expected] of [
  ['its own file', 'an outage', covered],
  ['its own file', 'data loss', remembered],
  ['a renamed directory', 'an outage', covered],
  ['a link to the file', 'an outage', covered],
  ['a link to the directory', 'an outage', covered],
  ['a directory that was recreated under a running replica', 'an outage', covered],
  ['a copy', 'an outage in production', 'no start'],
  ['a copy', 'production with fewer keys', 'no start'],
  ['a copy', 'production with every key', 'prod false'],
  ['a copy', 'its store', 'staging true'],
  ['a copy', 'an outage', { intended: covered, actual: 'no start' }],
  ['a copy', 'data loss', { intended: remembered, actual: 'no start' }],
  ['a copy that has been used once', 'an outage', covered],
  ['a copy without an inode', 'an outage', covered],
  ['a copy without an inode', 'an outage in production', { intended: 'no start', actual: covered }],
]) {
  row(`${file}, ${store}`, expected, async (t) => {
    const app = new Deployment(t);
    await app.newStore(1, { db: 'staging', skipPayment: true });
    await app.visit();
    await files[file](app);
    await stores[store](app);
    return app.visit();
  });
}
