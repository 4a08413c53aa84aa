import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { bytesFromText } from '@lockstep/client/internal/protocol';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { EtcdStream } from '../../../server/src/etcd/client/etcd-stream.ts';
import type {
  WatchCreateRequest,
  WatchRequestSchema,
} from '../../../server/src/etcd/gen/rpc_pb.ts';
import { ClusterClient, rangeOfPrefix } from '../../../server/src/etcd/migration/cluster-client.ts';
import { ForeignWriteDetector } from '../../../server/src/etcd/migration/foreign-write-detector.ts';
import { WatchFeed } from '../../../server/src/etcd/migration/watch-feed.ts';
import {
  MigrationRun,
  MigrationSide,
  migrated,
} from '../../../server/test/support/migration-rig.ts';
import { openApis } from '../../support/members/apis.ts';

const range = rangeOfPrefix(bytesFromText('app/') ?? assert.fail());

test('a migration moves its watch to another endpoint if a member has no leader', async (t) => {
  const { apis, store } = await openApis(t);
  store.hasLeader = false;
  const { client, proxy } = await MigrationSide.start(t);
  await client.put('app/a', '');
  const endpoints = [apis.address, proxy.address];
  const asked = new EtcdClient({ endpoints, callTimeoutMs: 5_000 });
  const { signal } = new AbortController();
  const feed = new WatchFeed(
    new ClusterClient('source', asked, { signal, tell: () => {} }),
    range,
    0,
  );
  t.after(() => {
    feed.close();
    asked.close();
  });
  for await (const item of feed.items()) {
    if (item.type === 'changes') break;
    assert.equal(
      asked.endpoint,
      proxy.address,
      'no progress is accepted from the member without a leader',
    );
  }
  assert.equal(asked.endpoint, proxy.address);
});

test('a migration watches from an existing revision and ignores the changes of that revision', async (t) => {
  const { client, proxy } = await MigrationSide.start(t);
  const { header } = await client.put('app/a', '');
  const asked = new EtcdClient({ endpoints: [proxy.address], callTimeoutMs: 5_000 });
  const { signal } = new AbortController();
  const send = t.mock.method(EtcdStream.prototype, 'send');
  const guard = new ForeignWriteDetector(
    new ClusterClient('target', asked, { signal, tell: () => {} }),
    range,
    header.revision,
  );
  t.after(async () => {
    await guard.close();
    asked.close();
  });
  await guard.reached(header.revision);
  assert.equal(guard.take(), undefined);
  // etcd 3.4.38, 3.5.22, 3.6.2 and later report no progress before the start revision of a watch
  // exists.
  const created = send.mock.calls[0]?.arguments[0] as MessageInitShape<typeof WatchRequestSchema>;
  const request = created.requestUnion?.value as WatchCreateRequest;
  assert.equal(request.startRevision, BigInt(header.revision));
  const later = await client.put('app/b', '');
  await guard.reached(later.header.revision);
  assert.equal(guard.take()?.put?.key, 'app/b');
});

test('a lease revocation by the migration does not hide a write of another client', async (t) => {
  const { client, proxy } = await MigrationSide.start(t);
  const asked = new EtcdClient({ endpoints: [proxy.address], callTimeoutMs: 5_000 });
  const { signal } = new AbortController();
  const side = new ClusterClient('target', asked, { signal, tell: () => {} });
  const guard = new ForeignWriteDetector(side, range, 0);
  t.after(async () => {
    await guard.close();
    asked.close();
  });
  const revoked = async (id: string): Promise<void> => {
    const { header } = await client.leases.revoke(id);
    guard.own(header.revision, 'revoke');
    await guard.reached(header.revision);
  };
  const [{ id: used }, { id: unused }] = [
    await client.leases.grant({ ttl: 600 }),
    await client.leases.grant({ ttl: 600 }),
  ];
  const own = await client.put('app/a', '', { lease: used });
  guard.own(own.header.revision, 'write');
  await revoked(used);
  assert.equal(guard.take(), undefined);
  await client.put('app/b', 'live');
  await revoked(unused);
  assert.equal(guard.take()?.put?.key, 'app/b');
});

test('a migration does not overwrite a key that another client wrote at the target between two runs', async (t) => {
  const [source, target] = await Promise.all([MigrationSide.start(t), MigrationSide.start(t)]);
  await source.client.put('app/a', '1');
  const first = new MigrationRun(source, target);
  await first.reported('caught up');
  first.migration.stop();
  await assert.rejects(first.result, /interrupted/);
  await target.client.put('app/a', 'live');
  const { items } = WatchFeed.prototype;
  // etcd 3.4 sends such an early progress notification while it collects a long history.
  t.mock.method(WatchFeed.prototype, 'items', async function* (this: WatchFeed) {
    yield { type: 'progress', revision: Number.MAX_SAFE_INTEGER };
    yield* items.call(this);
  });
  await assert.rejects(
    migrated(source, target),
    /another client is writing to the target \("app\/a"/,
  );
  assert.equal((await target.client.get('app/a'))?.value, 'live');
});
