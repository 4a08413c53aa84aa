import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  create,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import type { RequestOf } from '../store.ts';
import type { EtcdUser } from './upstream-types.ts';
import { userMethods } from './user-methods.ts';

const hash = '$2b$10$hJLTR4XZCscpqvcJqPr7H.cZ6488cUa0RQR2QgREX8EXYbAJLGM6a';

/** Records the calls of an administrator, and answers each with `reply`. */
function administration({ version = '3.5.9', fails = '', reply = {} } = {}) {
  const sent: [method: string, request: object][] = [];
  const etcd: EtcdUser = {
    call: async <Method extends DescMethod>(
      method: Method,
      request: MessageInitShape<Method['input']>,
    ) => {
      const isStatus = method.name === 'Status';
      if (!isStatus) sent.push([method.name, request ?? {}]);
      if (method.name === fails) throw new RequestError('no_leader');
      const header = { revision: 7n, raftTerm: 2n };
      const answer: object = isStatus ? { version } : { header, ...reply };
      const message = create(method.output, answer as MessageInitShape<Method['output']>);
      return message as MessageShape<Method['output']>;
    },
  };
  const run = <Name extends keyof typeof userMethods>(name: Name, request: RequestOf<Name>) =>
    userMethods[name](etcd, request, {});
  return { sent, run };
}

test('a user has a password or none, and the response has the revision of the cluster', async () => {
  const { sent, run } = administration();
  assert.deepEqual(await run('auth.userAdd', { name: 'ada', password: { password: 'x' } }), {
    stamp: { revision: 7, term: 2 },
  });
  await run('auth.userAdd', { name: 'cert', password: undefined });
  assert.deepEqual(sent, [
    ['UserAdd', { name: 'ada', password: 'x' }],
    ['UserAdd', { name: 'cert', options: { noPassword: true } }],
  ]);
  await assert.rejects(
    run('auth.userAdd', { name: 'ada', password: { password: 'x'.repeat(73) } }),
    /is 73 bytes/,
  );
  await assert.rejects(
    run('auth.userChangePassword', { name: 'ada', password: { password: 'x'.repeat(73) } }),
    /is 73 bytes/,
  );
  assert.equal(sent.length, 2);
});

test('a new user with a password hash never has an empty password', async () => {
  const { sent, run } = administration();
  await run('auth.userAdd', { name: 'ada', password: { passwordHash: hash } });
  const [[, first] = ['', {}], second] = sent;
  assert.match(JSON.stringify(first), /^\{"name":"ada","password":"[\w-]{43}"\}$/);
  const hashedPassword = Buffer.from(hash).toString('base64');
  assert.deepEqual(second, ['UserChangePassword', { name: 'ada', hashedPassword }]);

  const failing = administration({ fails: 'UserChangePassword' });
  await assert.rejects(
    failing.run('auth.userAdd', { name: 'ada', password: { passwordHash: hash } }),
    { code: 'no_leader' },
  );
  assert.deepEqual(failing.sent.at(-1), ['UserDelete', { name: 'ada' }]);
});

test('a password hash is refused by a cluster that would ignore it', async () => {
  for (const version of ['3.4.23', '']) {
    const { sent, run } = administration({ version });
    const refused = {
      code: 'cluster_too_old',
      message: /requires etcd 3\.5.*set a password instead/,
    };
    await assert.rejects(
      run('auth.userAdd', { name: 'ada', password: { passwordHash: hash } }),
      refused,
    );
    await assert.rejects(
      run('auth.userChangePassword', { name: 'ada', password: { passwordHash: hash } }),
      refused,
    );
    assert.deepEqual(sent, []);
  }
  const { run } = administration();
  await assert.rejects(run('auth.userAdd', { name: 'ada', password: { passwordHash: 'x' } }), {
    code: 'invalid_params',
  });
});

test('permissions keep their bytes, and the range of the role root begins at the first key', async () => {
  const [key, rangeEnd] = ['\xff/a' as ByteString, '\xff/b' as ByteString];
  const perm = [
    { permType: 2, key: Buffer.from(key, 'latin1'), rangeEnd: Buffer.from(rangeEnd, 'latin1') },
    { permType: 0, key: new Uint8Array(), rangeEnd: new Uint8Array([0]) },
  ];
  const { sent, run } = administration({ reply: { perm } });
  await run('auth.roleGrantPermission', {
    role: 'app',
    permission: { kind: 'readwrite', key, rangeEnd },
  });
  assert.deepEqual(sent, [['RoleGrantPermission', { name: 'app', perm: perm[0] }]]);
  const { permissions } = await run('auth.roleGet', { role: 'app' });
  assert.deepEqual(permissions, [
    { kind: 'readwrite', key, rangeEnd },
    { kind: 'read', key: '\0', rangeEnd: '\0' },
  ]);
});
