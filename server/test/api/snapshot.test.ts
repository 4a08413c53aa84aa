import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Client, Maintenance, UnavailableError } from '@lockstep/client';
import { RequestError } from '@lockstep/client/internal/protocol';
import { http, open, openApis } from '../../../test/support/members/apis.ts';

const parts = ['one', 'two', 'three'].map((text) => new TextEncoder().encode(text));

test('[W-56] a snapshot is a response body, and its revision is a header', async (t) => {
  const apis = await openApis(t);
  apis.store.snapshots.parts = parts;
  const { status, text, headers } = await http(apis, '/v1/snapshot');
  assert.deepEqual([status, text], [200, 'onetwothree']);
  assert.equal(headers['content-type'], 'application/octet-stream');
  assert.equal(headers['lockstep-revision'], '1');
  assert.match(`${headers['content-disposition']}`, /filename="lockstep-1\.snap"/);
  const head = await http(apis, '/v1/snapshot', { method: 'HEAD' });
  assert.deepEqual([head.status, head.text, head.headers['lockstep-revision']], [200, '', '1']);
  assert.equal(apis.store.snapshots.openCount, 0);
});

test('[W-56] without a leader only a serializable snapshot succeeds', async (t) => {
  const apis = await openApis(t);
  apis.store.snapshots.parts = parts;
  apis.store.failure = new RequestError('no_leader');
  const refused = await http(apis, '/v1/snapshot');
  assert.deepEqual([refused.status, refused.json.error.data.code], [503, 'no_leader']);
  assert.equal((await http(apis, '/v1/snapshot?serializable=true')).text, 'onetwothree');
  const other = await http(apis, '/v1/snapshot?serial');
  assert.match(
    other.json.error.message,
    /\/v1\/snapshot accepts only serializable=true and confirms=true/,
  );
  assert.equal((await http(apis, '/v1/snapshot', { method: 'POST' })).headers.allow, 'GET, HEAD');
});

test('[W-56] a snapshot is produced as fast as it is read, and closed when the client disconnects', async (t) => {
  const apis = await openApis(t);
  const megabyte = new Uint8Array(1024 * 1024);
  apis.store.snapshots.parts = Array.from({ length: 100 }, () => megabyte);
  const response = await open(apis, '/v1/snapshot');
  await once(response, 'readable');
  assert.equal(apis.store.snapshots.openCount, 1);
  const socket = once(response, 'close');
  response.destroy();
  await socket;
  await apis.store.snapshots.allClosed();
  // The buffers of both sockets hold these parts; no further parts were produced.
  assert.ok(apis.store.snapshots.partsTaken < 60, `${apis.store.snapshots.partsTaken} parts`);
});

test('[W-56] the client reports an incomplete snapshot', async (t) => {
  const apis = await openApis(t);
  // Large enough that the client receives the first bytes before the failure.
  apis.store.snapshots.parts = [new Uint8Array(4 * 1024 * 1024)];
  apis.store.snapshots.failure = new RequestError('server_stopped');
  await using client = new Client({ endpoints: apis.apis.address });
  const snapshot = await new Maintenance(client).snapshot();
  assert.equal(snapshot.revision, 1);
  const taken: Uint8Array[] = [];
  await assert.rejects(
    async () => {
      for await (const piece of snapshot) taken.push(piece);
    },
    (error: unknown) =>
      error instanceof UnavailableError && /was interrupted after \d+ bytes/.test(error.message),
  );
  assert.deepEqual(apis.internalErrors, []);
});

test('the client takes a snapshot from any endpoint and reports refusals', async (t) => {
  const [one, two] = [await openApis(t), await openApis(t)];
  one.store.snapshots.parts = parts;
  two.store.snapshots.parts = parts.slice(1);
  await using client = new Client({ endpoints: one.apis.address });
  const textOf = async (...where: Parameters<Maintenance['snapshot']>): Promise<string> => {
    const pieces: Uint8Array[] = [];
    for await (const piece of await new Maintenance(client).snapshot(...where)) pieces.push(piece);
    return Buffer.concat(pieces).toString();
  };
  assert.equal(await textOf(), 'onetwothree');
  assert.equal(await textOf(two.apis.address), 'twothree');
  one.store.failure = new RequestError('no_leader');
  await assert.rejects(textOf(undefined), { code: 'no_leader' });
  assert.equal(await textOf(undefined, { serializable: true }), 'onetwothree');
  const aborted = AbortSignal.abort(new Error('given up'));
  await assert.rejects(textOf(undefined, { signal: aborted }), /given up/);
  await assert.rejects(
    textOf('127.0.0.1:1'),
    /cannot download a snapshot from 127\.0\.0\.1:1 \(.+\)/,
  );
});

test('a reader that stops early closes the snapshot', async (t) => {
  const apis = await openApis(t);
  const megabyte = new Uint8Array(1024 * 1024);
  apis.store.snapshots.parts = Array.from({ length: 100 }, () => megabyte);
  await using client = new Client({ endpoints: apis.apis.address });
  for await (const piece of await new Maintenance(client).snapshot()) {
    assert.ok(piece.length > 0);
    break;
  }
  await apis.store.snapshots.allClosed();
});
