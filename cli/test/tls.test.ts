import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { openIdentity, TestAuthority } from '../../test/support/certificates.ts';
import { lockstep, startLockstep } from '../../test/support/command.ts';
import { openApis } from '../../test/support/members/apis.ts';
import { TcpProxy } from '../../test/support/network/tcp-proxy.ts';

test('TLS options override LOCKSTEP variables, which override ETCDCTL variables', async (t) => {
  const authority = new TestAuthority(t);
  const { identity } = await openIdentity(authority.issue('server'), { caFile: authority.caFile });
  const { apis } = await openApis(t, { tls: { source: identity } });
  const client = authority.issue('client');
  const put = ['put', 'a', '1', '--timeout', '3s', '--endpoints', apis.address];
  const files = { cacert: authority.caFile, cert: client.certFile, key: client.keyFile };
  const flags = Object.entries(files).flatMap(([name, file]) => [`--${name}`, file]);
  const variables = (begin: string, of: Record<string, string> = files) =>
    Object.fromEntries(
      Object.entries(of).map(([name, file]) => [`${begin}_${name.toUpperCase()}`, file]),
    );
  const nowhere = { cacert: '/nowhere', cert: '/nowhere', key: '/nowhere' };
  for (const [args, env] of [
    [[...put, ...flags], variables('LOCKSTEP', nowhere)],
    [put, { ...variables('LOCKSTEP'), ...variables('ETCDCTL', nowhere) }],
    [put, variables('ETCDCTL')],
    // The environment of a command of `lockstep watch`.
    [
      put,
      {
        ...variables('LOCKSTEP'),
        LOCKSTEP_KEY: 'config/a',
        LOCKSTEP_EVENT_KEY: 'config/a',
        LOCKSTEP_TLS_KEY: client.keyFile,
      },
    ],
  ] as const) {
    const { exitCode, stderr } = await lockstep(args, { env });
    assert.equal(exitCode, 0, stderr);
  }
  const said = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stderr } = await lockstep([...put, ...args]);
    assert.notEqual(exitCode, 0);
    return stderr;
  };
  assert.match(await said('--cert', client.certFile), /--cert requires --key/);
  assert.match(await said('--key', client.keyFile), /--key requires --cert/);
  assert.match(await said('--cacert', '/nowhere'), /cannot read \/nowhere \(--cacert\): ENOENT/);
  const plain = `http://${apis.address}`;
  assert.match(await said(...flags, '--endpoints', plain), /is plaintext, but TLS is configured/);
});

test('a running command uses its renewed certificate for the next connection', async (t) => {
  const authority = new TestAuthority(t);
  const { identity } = await openIdentity(authority.issue('server'), { caFile: authority.caFile });
  const connected = new EventEmitter();
  const { apis } = await openApis(t, {
    tls: { source: identity },
    commonNameOf: (socket) => {
      const name = String((socket as TLSSocket).getPeerCertificate().subject.CN);
      connected.emit(name);
      return name;
    },
  });
  const proxy = await TcpProxy.start(apis.address);
  t.after(() => proxy.close());
  const { certFile, keyFile } = authority.issue('client');
  const files = ['--cacert', authority.caFile, '--cert', certFile, '--key', keyFile];
  const first = once(connected, 'client');
  const watching = startLockstep(['watch', 'a', ...files, '--endpoints', proxy.address]);
  await first;
  const renewed = authority.issue('renewed');
  authority.file('client.pem', renewed.cert);
  authority.file('client-key.pem', renewed.key);
  const second = once(connected, 'renewed');
  proxy.cut();
  await second;
  watching.stop('SIGINT');
  await watching.done;
});
