/** Starts gateways with `lockstep serve --upstream`. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Auth, Client, op } from '@lockstep/client';
import { receiptPrefix } from '../../../server/src/gateway/exactly-once/hide-receipts.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';

const upstream = ['--upstream', 'https://127.0.0.1:1'];

function check(args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
  return lockstep(['serve', '--check', '--listen', '127.0.0.1:2479', ...args], { variables });
}

test('lockstep serve --check describes a gateway, and warns of variables for members', async (t) => {
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('gateway');
  const files = ['--upstream-cert-file', certFile, '--upstream-key-file', keyFile];
  const variables = {
    LOCKSTEP_UPSTREAM: '127.0.0.1:1',
    LOCKSTEP_DATA_DIR: '/data',
    ETCD_INITIAL_CLUSTER: 'a=http://127.0.0.1:2380',
    LOCKSTEP_DEFAULT_PEER_LISTEN: '0.0.0.0:2380',
    ETCD_ROOT_PASSWORD: 'secret',
  };
  const { code, stdout, stderr } = await check(files, variables);
  assert.equal(code, 0, stderr);
  assert.match(
    stdout,
    /The gateway would\n.*http:\/\/127\.0\.0\.1:2479\n.*https:\/\/127\.0\.0\.1:1\n$/,
  );
  const warnings = stderr.trim().split('\n');
  assert.equal(warnings.length, 2, stderr);
  assert.match(stderr, /ignoring LOCKSTEP_DATA_DIR, ETCD_INITIAL_CLUSTER because/);
  assert.match(
    stderr,
    /ETCD_ROOT_PASSWORD has no effect on a gateway: users are managed by the upstream cluster/,
  );
});

test('a gateway with invalid settings or files prints the reason and exits with 1', async (t) => {
  const authority = new TestAuthority(t);
  const [one, other] = [authority.issue('one'), authority.issue('other')];
  const text = join(temporaryDirectory(), 'text.pem');
  writeFileSync(text, 'text');
  for (const [args, reason] of [
    [['--upstream', 'ftp://a:1'], /--upstream is ftp:\/\/a:1; a URL must be in the form/],
    [[...upstream, '--initial-cluster', 'a=127.0.0.1:1'], /--initial-cluster cannot be combined/],
    [[...upstream, '--auto-tls'], /--auto-tls needs a data directory/],
    [
      ['--upstream', 'http://a:1', '--upstream-trusted-ca-file', text],
      /http:\/\/a:1 in .* plaintext/,
    ],
    [[...upstream, '--upstream-trusted-ca-file', `${text}x`], /cannot read the .*text\.pemx/],
    [[...upstream, '--upstream-trusted-ca-file', text], /text\.pem does not contain a certificate/],
    [
      [...upstream, '--upstream-cert-file', one.certFile, '--upstream-key-file', other.keyFile],
      /does not match the certificate/,
    ],
  ] as const) {
    const { code, stderr } = await check(args);
    assert.equal(code, 1, `${args.join(' ')}: ${stderr}`);
    assert.match(stderr, reason);
    assert.doesNotMatch(stderr, /\n\s+at /);
  }
});

test('users of etcd log in at any gateway, and need permission for the receipts of writes', {
  skip,
}, async (t) => {
  const { endpoints } = await startGateways(t, { gateways: 2 });
  await using anonymous = new Client({ endpoints });
  const auth = new Auth(anonymous);
  await auth.addUser('root', 'secret');
  await auth.grantRole('root', 'root');
  await auth.addRole('app');
  await auth.addUser('ada', 'hers');
  await auth.grantRole('ada', 'app');
  await auth.grantPermission('app', 'readwrite', { prefix: 'config/' });
  await auth.enable();

  await using ada = new Client({ endpoints, auth: { name: 'ada', password: 'hers' } });
  const insert = () => ada.txn().do(op.put('config/a', '1')).commit();
  await assert.rejects(insert(), /permission denied; the user needs a role with "readwrite"/);
  await using root = new Client({ endpoints, auth: { name: 'root', password: 'secret' } });
  const receipts = { prefix: Buffer.from(receiptPrefix, 'latin1') };
  await new Auth(root).grantPermission('app', 'readwrite', receipts);
  await insert();

  const [first = '', second = ''] = endpoints;
  const { token } = await (
    await fetch(`http://${first}/v1/auth.login`, {
      method: 'POST',
      body: JSON.stringify({ name: 'ada', password: 'hers' }),
    })
  ).json();
  const statusOf = async (key: string, authorization: string): Promise<number> =>
    (await fetch(`http://${second}/v1/kv/${key}`, { headers: { authorization } })).status;
  assert.equal(await statusOf('config/a', `Bearer ${token}`), 200);
  assert.equal(await statusOf('other', `Bearer ${token}`), 403);
  assert.equal(await statusOf('config/a', ''), 401);
  assert.equal(await statusOf('config/a', `Basic ${btoa('ada:hers')}`), 200);
});

test('lockstep status does not claim that the etcd behind a gateway is empty', {
  skip,
}, async (t) => {
  const { endpoints } = await startGateways(t, { gateways: 1 });
  const { stdout } = await lockstep(['status', '--endpoints', endpoints.join()]);
  assert.match(stdout, /, keys not counted$/m);
});
