/** Merges the watches of many clients over a real etcd. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Client } from '@lockstep/client';
import type { ByteString } from '@lockstep/client/protocol';
import { KV } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { arrayOf } from '../../../server/src/etcd/messages/scalars.ts';
import { RestoreDetector } from '../../../server/src/gateway/restore-detector.ts';
import { UpstreamCluster } from '../../../server/src/gateway/upstream-cluster.ts';
import type { UpstreamWatchStream } from '../../../server/src/gateway/watch/connection-watches.ts';
import { UpstreamWatches } from '../../../server/src/gateway/watch/upstream-watches.ts';
import { SystemClock } from '../../../server/src/io/system-clock.ts';
import type { KeyRange, WatchRequest } from '../../../server/src/store.ts';
import {
  EtcdProcess,
  progressIntervalFlag,
  noEtcd as skip,
} from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { inRange } from '../../support/in-range.ts';
import { iterate, take } from '../../support/members/clients.ts';
import { http, temporaryDirectory, until } from '../../support/processes/processes.ts';

/** The default of etcd. A shorter interval would hide missing progress requests. */
const flags = [progressIntervalFlag, '10m'];

const bytes = (text: string): ByteString => text as ByteString;
const all: KeyRange = { key: bytes('a'), rangeEnd: bytes('z') };
const two: readonly KeyRange[] = [
  { key: bytes('a'), rangeEnd: bytes('b') },
  { key: bytes('c'), rangeEnd: bytes('d') },
];

class Scene {
  readonly etcd: EtcdProcess;
  readonly cluster: UpstreamCluster;
  readonly watches: UpstreamWatches;
  /** The written keys by revision. */
  readonly written = new Map<number, readonly string[]>();

  private constructor(etcd: EtcdProcess) {
    this.etcd = etcd;
    const endpoints = [`http://${etcd.address}`];
    const foreign = (): never => assert.fail('another cluster answered');
    const cluster = new UpstreamCluster({ endpoints, foreign });
    this.cluster = cluster;
    this.watches = new UpstreamWatches({
      calls: cluster,
      clock: new SystemClock(),
      history: new RestoreDetector({ cluster, replaced: () => assert.fail('there is no restore') }),
      currentRevision: () => cluster.currentRevision(),
      authorize: (user, ranges) => cluster.authorize(user, ranges),
    });
  }

  static async start(t: TestContext, ...more: readonly string[]): Promise<Scene> {
    const options = { flags: [...flags, ...more] };
    const scene = new Scene(await EtcdProcess.start(join(temporaryDirectory(), 'etcd'), options));
    t.after(async () => {
      scene.watches.close();
      scene.cluster.close();
      await scene.etcd.kill();
    });
    return scene;
  }

  async put(...keys: string[]): Promise<number> {
    const success = keys.map((key) => {
      const value = { key: arrayOf(bytes(key)), value: arrayOf(bytes('value')) };
      return { request: { case: 'requestPut', value } } as const;
    });
    const { header } = await this.cluster.call(KV.method.txn, { success }, undefined);
    const revision = Number(header?.revision ?? 0n);
    this.written.set(revision, keys);
    return revision;
  }

  /** Returns the events that a watch must receive, as {@link Watcher.received}. */
  due(ranges: readonly KeyRange[], start: number): string[] {
    return [...this.written].flatMap(([revision, keys]) => {
      const seen = keys.filter((key) => ranges.some((range) => inRange(range, bytes(key))));
      return revision >= start && seen.length > 0 ? [`${revision}: ${seen}`] : [];
    });
  }

  describe = (): string => `${JSON.stringify(this.watches.counts())}\n${this.etcd.describe()}`;
}

/** Returns the number of watches that etcd counts. */
async function watchesOf({ address }: EtcdProcess): Promise<number> {
  const { body } = await http(address, '/metrics');
  return Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(body)?.[1]);
}

class Watcher {
  readonly received: string[] = [];
  readonly ranges: readonly KeyRange[];
  readonly stream: UpstreamWatchStream;
  start = 0;
  isReady = true;

  constructor({ watches }: Scene, ranges: readonly KeyRange[] = [all]) {
    this.ranges = ranges;
    this.stream = watches.openWatchStream({
      staysWithoutLeader: true,
      ready: () => this.isReady,
      events: (_ids, { revision, events }) =>
        this.received.push(`${revision}: ${events.map(({ kv }) => kv.key)}`),
      progress: () => {},
      ended: (_id, { reason, resumeRevision }) => {
        if (reason === 'no_leader') void this.#resume(resumeRevision);
        else this.received.push(`ended: ${reason}`);
      },
    });
  }

  async watch(startRevision: number): Promise<void> {
    this.start = await this.#create(startRevision);
  }

  /**
   * An etcd before 3.4.25 can report progress too early. The gateway then lets the client read that
   * revision again.
   */
  async #resume(revision: number): Promise<void> {
    const kept = this.received.filter((line) => Number.parseInt(line, 10) < revision);
    this.received.splice(0, Number.POSITIVE_INFINITY, ...kept);
    await this.#create(revision);
  }

  async #create(startRevision: number): Promise<number> {
    const request: WatchRequest = {
      ranges: this.ranges,
      startRevision,
      credits: undefined,
      progressNotify: false,
      prevKv: false,
      noPut: false,
      noDelete: false,
      keysOnly: false,
    };
    await this.stream.prepare(request, undefined);
    return this.stream.create(1, request, undefined);
  }
}

async function complete(scene: Scene, clients: readonly Watcher[]): Promise<void> {
  const isComplete = (client: Watcher): boolean =>
    client.received.length >= scene.due(client.ranges, client.start).length;
  await until('all events were delivered', async () => clients.every(isComplete), scene);
  for (const client of clients) {
    assert.deepEqual(client.received, scene.due(client.ranges, client.start));
  }
}

test('clients that resume at different revisions share one watch of etcd, also after a restart', {
  skip,
}, async (t) => {
  const scene = await Scene.start(t);
  for (let count = 0; count < 100; count++) await scene.put(`a${count}`, `b${count}`, `c${count}`);
  const clients = Array.from({ length: 300 }, (_, at) => new Watcher(scene, at % 3 ? [all] : two));
  await Promise.all(clients.map((client, at) => client.watch(at % 2 === 0 ? 0 : 2 + (at % 100))));
  for (let count = 0; count < 50; count++) await scene.put(`a${count}`, `c${count}`);
  await complete(scene, clients);
  // One for all keys, and one for each of the two ranges.
  await until('the watches were merged', async () => (await watchesOf(scene.etcd)) === 3, scene);
  await scene.etcd.kill();
  await scene.etcd.run();
  for (let count = 0; count < 50; count++) await scene.put(`a${count}`);
  await complete(scene, clients);
  await until(
    'the watches were merged again',
    async () => (await watchesOf(scene.etcd)) === 3,
    scene,
  );
});

test('a sync includes all writes before it', { skip }, async (t) => {
  const scene = await Scene.start(t);
  const client = new Watcher(scene, two);
  await client.watch(0);
  for (let count = 0; count < 100; count++) {
    const revision = await scene.put(count % 3 === 0 ? 'b' : 'a', count % 2 === 0 ? 'e' : 'c');
    if (count % 10 !== 0) continue;
    const synced = await new Promise<number>((resolve) => client.stream.whenSynced(resolve));
    assert.ok(synced >= revision, `synced at ${synced} after revision ${revision}`);
    assert.deepEqual(client.received, scene.due(two, client.start));
  }
});

test('a watch of a compacted revision is refused with the compact revision', {
  skip,
}, async (t) => {
  const scene = await Scene.start(t);
  for (let count = 0; count < 20; count++) await scene.put('a');
  await scene.cluster.call(KV.method.compact, { revision: 10n }, undefined);
  const client = new Watcher(scene);
  await assert.rejects(client.watch(9), { code: 'compacted', compactRevision: 10 });
  await client.watch(10);
  await until('the events were delivered', async () => client.received.length === 12, scene);
});

test('a limit of etcd on concurrent streams silences no watch', { skip }, async (t) => {
  const scene = await Scene.start(t, '--max-concurrent-streams', '2');
  const watcherOf = (at: number): Watcher => {
    const key = `a${String(at).padStart(2, '0')}`;
    return new Watcher(scene, [{ key: bytes(key), rangeEnd: bytes(`${key}~`) }]);
  };
  const clients = Array.from({ length: 32 }, (_, at) => watcherOf(at));
  for (const client of clients) await client.watch(0);
  const areOpen = async (): Promise<boolean> => scene.watches.counts().upstream === clients.length;
  await until('etcd has all watches', areOpen, scene);
  const refusal = { code: 'too_many_requests', message: /raise the limit/ };
  await assert.rejects(watcherOf(32).watch(0), refusal);
  const other = watcherOf(0);
  await other.watch(0);
  for (const at of clients.keys()) await scene.put(`a${String(at).padStart(2, '0')}`);
  await complete(scene, [...clients, other]);
});

test('the clients of two gateways cost etcd two watches', { skip }, async (t) => {
  const { members: etcd, endpoints } = await startGateways(t, { gateways: 2 });
  const clients = Array.from({ length: 60 }, (_, at) => {
    return new Client({ endpoints: [endpoints[at % 2] ?? ''], learnEndpoints: false });
  });
  t.after(() => Promise.all(clients.map((client) => client.close())));
  const watches = clients.map((client) => client.watch({ prefix: 'config/' }));
  await Promise.all(watches.map((watch) => watch.ready()));
  const response = await clients[0]?.put('config/color', 'red');
  const received = await Promise.all(watches.map((watch) => take(iterate(watch), 1)));
  const event = `put config/color=red@${response?.header.revision}`;
  assert.deepEqual(new Set(received.flat()), new Set([event]));
  assert.equal(await watchesOf(etcd[0] as EtcdProcess), 2);
});
