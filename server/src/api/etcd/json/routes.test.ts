import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../../../etcd/gen/rpc_pb.ts';
import { Election } from '../../../etcd/gen/v3election_pb.ts';
import { Lock } from '../../../etcd/gen/v3lock_pb.ts';
import { routePathOf, routes } from './routes.ts';

const services = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election];
/** Methods without a path in etcd's gateway. */
const withoutPath = ['etcdserverpb.KV/RangeStream'];

test('every gateway path maps to a method, and every method of the gateway has a path', () => {
  const methods = services.flatMap(({ typeName, methods: all }) =>
    all.map(({ name }) => `${typeName}/${name}`),
  );
  const reached = new Set([...routes.values()].map(({ service, name }) => `${service}/${name}`));
  assert.deepEqual([...reached, ...withoutPath].sort(), methods.sort());
});

test('routePathOf accepts both prefixes, drops the query, and rejects similar paths', () => {
  assert.equal(routePathOf('/v3/kv/range'), 'kv/range');
  assert.equal(routePathOf('/v3beta/kv/range?x=1'), 'kv/range');
  for (const url of ['/v3', '/v3alpha/kv/range', '/v1/kv/v3/', '/x/v3/kv/range', undefined]) {
    assert.equal(routePathOf(url), undefined, url);
  }
});
