/** Manages the users of a real etcd as a gateway does, and logs in as them. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import {
  type ByteString,
  errorTable,
  isErrorCode,
  RequestError,
} from '@lockstep/client/internal/protocol';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { KV } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { adminMethods } from '../../../server/src/gateway/admin-methods.ts';
import { UpstreamAuthentication } from '../../../server/src/gateway/authentication.ts';
import type { UpstreamCalls } from '../../../server/src/gateway/upstream-types.ts';
import type { UpstreamUser } from '../../../server/src/service/caller.ts';
import type { RequestOf } from '../../../server/src/store.ts';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

/** Sends each call with the token of its user, over a connection of its own. */
function callsTo(endpoint: string): UpstreamCalls {
  return {
    async call<Method extends DescMethod>(
      method: Method,
      request: MessageInitShape<Method['input']>,
      user: UpstreamUser | undefined,
    ): Promise<MessageShape<Method['output']>> {
      const login = user && { token: user.token };
      const client = new EtcdClient({ endpoints: [endpoint], user: login, callTimeoutMs: 5_000 });
      try {
        return await client.call(method, request);
      } catch (error) {
        throw tableErrorOf(error as Error);
      } finally {
        client.close();
      }
    },
    openWatch: () => assert.fail('users need no watch'),
  };
}

function tableErrorOf(error: Error): Error {
  const code = Object.keys(errorTable).filter(isErrorCode);
  const found = code.find((one) => errorTable[one].text === error.message);
  return found === undefined ? error : new RequestError(found);
}

async function startEtcd(t: TestContext): Promise<UpstreamCalls> {
  const etcd = await EtcdProcess.start(join(temporaryDirectory(), 'etcd'));
  t.after(() => etcd.kill());
  return callsTo(etcd.address);
}

test('a gateway manages users and roles, and forwards logins', { skip }, async (t) => {
  const calls = await startEtcd(t);
  let isEnabled = false;
  const gateway = () =>
    new UpstreamAuthentication({ calls, isAuthEnabled: () => isEnabled, wallMs: Date.now });
  const as =
    (user?: UpstreamUser) =>
    <Name extends keyof typeof adminMethods>(name: Name, request: RequestOf<Name>) =>
      adminMethods[name]({ call: (method, sent) => calls.call(method, sent, user) }, request, {});
  const [first, second] = [gateway(), gateway()];
  const basic = { name: 'root', password: 'secret' };
  assert.equal((await first.identify({ basic })).upstreamUser, undefined);

  const anonymous = as();
  await assert.rejects(anonymous('auth.enable', {}), { code: 'root_user_missing' });
  await anonymous('auth.userAdd', { name: 'root', password: { password: 'secret' } });
  await anonymous('auth.userGrantRole', { name: 'root', role: 'root' });
  await anonymous('auth.userAdd', { name: 'ada', password: { password: 'hers' } });
  await anonymous('auth.userAdd', { name: 'cert', password: undefined });
  await anonymous('auth.roleAdd', { role: 'root' });
  await anonymous('auth.roleAdd', { role: 'app' });
  const [key, rangeEnd] = ['\xff/a' as ByteString, '\xff/b' as ByteString];
  await anonymous('auth.roleGrantPermission', {
    role: 'app',
    permission: { kind: 'readwrite', key, rangeEnd },
  });
  await anonymous('auth.userGrantRole', { name: 'ada', role: 'app' });
  const { stamp } = await anonymous('auth.enable', {});
  assert.equal(stamp.revision, 1);
  isEnabled = true;
  await assert.rejects(anonymous('auth.userList', {}), { code: 'user_name_empty' });

  const root = as((await first.identify({ basic })).upstreamUser);
  assert.deepEqual([...(await root('auth.userList', {})).users].sort(), ['ada', 'cert', 'root']);
  assert.deepEqual((await root('auth.userGet', { name: 'ada' })).roles, ['app']);
  const { permissions } = await root('auth.roleGet', { role: 'app' });
  assert.deepEqual(permissions, [{ kind: 'readwrite', key, rangeEnd }]);

  const { token } = await first.login('ada', 'hers');
  const renewed = await second.loginOf(token);
  assert.equal(renewed.name, 'ada');
  const ada = second.identifyByToken({ token: renewed.token }).upstreamUser;
  assert.equal(ada?.name, 'ada');
  await calls.call(KV.method.put, { key: Buffer.from('\xff/a', 'latin1') }, ada);
  const own = calls.call(KV.method.put, { key: Buffer.from('other') }, ada);
  await assert.rejects(own, { code: 'permission_denied' });
  await assert.rejects(as(ada)('auth.userList', {}), { code: 'permission_denied' });
  const plain = ada?.token ?? '';
  assert.equal((await second.loginOf(plain)).token, plain);
  const forged = token.replace(/^gateway\.\w+/, 'gateway.cm9vdA');
  await assert.rejects(second.loginOf(forged), { code: 'invalid_auth_token' });

  await root('auth.userChangePassword', { name: 'ada', password: { password: 'new' } });
  await assert.rejects(second.loginOf(token), { code: 'invalid_auth_token' });
  await assert.rejects(first.login('ada', 'hers'), { code: 'auth_failed' });
  await assert.rejects(first.login('cert', ''), { code: 'auth_failed' });
  await root('auth.roleRevokePermission', { role: 'app', range: { key, rangeEnd } });
  await root('auth.userRevokeRole', { name: 'ada', role: 'app' });
  await root('auth.roleDelete', { role: 'app' });
  await root('auth.userDelete', { name: 'ada' });
  await assert.rejects(root('auth.userGet', { name: 'ada' }), { code: 'user_not_found' });
  await root('auth.disable', {});
  assert.deepEqual((await anonymous('auth.roleList', {})).roles, ['root']);
});
