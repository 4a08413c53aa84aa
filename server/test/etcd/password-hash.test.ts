/** Users that are created with the hash of an existing password, for example in a migration. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startMember } from '@lockstep/server';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { Auth } from '../../src/etcd/gen/rpc_pb.ts';

const password = 'brought along';
const hash = '$2b$10$bTqEcydPo9YiCRqtCKRUDueKZhmS6TjY8ouLAzUdvjGTAOjBgYFBS';
const weak = '$2b$04$hPIsqybxh3D1s5QTEJQdlOra73qm.sn2uy6G5maQPy9R2fmU2Cp2i';
const base64 = (text: string) => Buffer.from(text).toString('base64');

test('a user can be created with a bcrypt hash over gRPC, the JSON gateway and HTTP', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-hash-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  const settings = { dataDir, listen: '127.0.0.1:0', walSegmentBytes: 1024 * 1024 };
  await using member = await startMember(settings);
  const client = new GrpcClient(member.clientAddress);
  t.after(() => client.close());
  const { method } = Auth;
  const post = async (path: string, body: object): Promise<[number, string]> => {
    const url = `http://${member.clientAddress}${path}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
    return [response.status, await response.text()];
  };
  const add = async (name: string, hashedPassword: string) => {
    const { code, message } = await client.call(method.userAdd, { name, hashedPassword });
    return [code, message];
  };

  assert.deepEqual(await add('root', base64(hash)), [0, '']);
  for (const [name, given, sentence] of [
    ['a hash as it is', hash, /hashedPassword must be a base64-encoded bcrypt hash/],
    ['no hash', base64('secret'), /hashedPassword must be a base64-encoded bcrypt hash/],
    ['a part of one', base64(hash.slice(0, -1)), /expected 60 characters/],
    [
      'a weak one',
      base64(weak),
      /cost of 4, but the cost must be between 10 and 14 \(a lower cost is too easy to crack/,
    ],
    ['a slow one', base64(hash.replace('$10$', '$31$')), /cost of 31.*makes logins too slow/],
  ] as const) {
    const [code, message] = await add('eve', given);
    assert.equal(code, 3, name);
    assert.match(String(message), sentence, name);
  }
  const [json] = await post('/v3/auth/user/add', { name: 'ada', hashedPassword: base64(hash) });
  const [http] = await post('/v1/auth.userAdd', { name: 'bob', passwordHash: hash });
  const both = { name: 'eve', passwordHash: hash, password };
  assert.deepEqual([json, http], [200, 200]);
  assert.match((await post('/v1/auth.userAdd', both))[1], /are mutually exclusive/);
  await client.call(method.userGrantRole, { user: 'root', role: 'root' });
  assert.equal((await client.call(method.authEnable, {})).code, 0);

  for (const name of ['root', 'ada', 'bob']) {
    assert.equal((await client.call(method.authenticate, { name, password })).code, 0, name);
    assert.equal((await client.call(method.authenticate, { name, password: '' })).code, 3, name);
  }
  const { answers } = await client.call(method.authenticate, { name: 'root', password });
  const token = { token: answers[0]?.token ?? '' };
  const plain = { name: 'ada', password: 'of her own', hashedPassword: base64(hash) };
  assert.equal((await client.call(method.userChangePassword, plain, token)).code, 0);
  const again = await client.call(method.authenticate, { name: 'ada', password: 'of her own' });
  assert.equal(again.code, 0, 'a password takes precedence over a hash');
  const back = { name: 'ada', hashedPassword: base64(hash) };
  assert.equal((await client.call(method.userChangePassword, back, token)).code, 0);
  assert.equal((await client.call(method.authenticate, { name: 'ada', password })).code, 0);
});
