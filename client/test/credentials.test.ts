import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  Client,
  type ClientAuth,
  type ClientOptions,
  type ClientTls,
  Maintenance,
  UnavailableError,
} from '@lockstep/client';
import { lockstep } from '../../test/support/command.ts';
import { type OpenApis, openApis } from '../../test/support/members/apis.ts';
import { connect, failedAttempt, startMember } from '../../test/support/members/clients.ts';
import { enforcePermissions, openSecuredApis } from '../../test/support/members/secured-apis.ts';
import { warningsOf } from '../../test/support/warnings.ts';

function clientOf(t: TestContext, { apis }: OpenApis, options: ClientOptions): Client {
  const { address: endpoints } = apis;
  const client = new Client({ endpoints, learnEndpoints: false, ...options });
  t.after(() => client.close({ drainMs: 0 }));
  return client;
}

async function tokenOf(open: OpenApis, auth: ClientAuth): Promise<string> {
  const login = { method: 'POST', body: JSON.stringify(auth) };
  const reply = await fetch(`${open.url}/v1/auth.login`, login);
  return ((await reply.json()) as { token: string }).token;
}

test('a function for tls is called for each connection, and renews the certificate', async (t) => {
  const open = await openSecuredApis(t);
  const { authority, certificate } = open;
  const { cert, key } = certificate;
  const ca = authority.ca;
  let tls: ClientTls = { ca: 'an old certificate' };
  let calls = 0;
  const auth = { name: 'root', password: 'root' };
  const renewed = async (): Promise<ClientTls> => {
    calls++;
    return tls;
  };
  const client = clientOf(t, open, { tls: renewed, auth, callTimeoutMs: 300 });
  await assert.rejects(client.get('a'), UnavailableError);
  assert.ok(calls > 0);
  tls = { ca, cert, key };
  await client.ready({ timeoutMs: 10_000 });
  await client.put('a', '1');
  await new Maintenance(client).snapshot();
});

test('a function for auth returns the new password on the same connection and on the next', async (t) => {
  const open = await openApis(t);
  enforcePermissions(open.store);
  let password = 'root';
  const client = clientOf(t, open, { auth: () => ({ name: 'root', password }) });
  await client.put('a', '1');
  password = 'new';
  const passwordHash = 'hash of new';
  open.store.changePermissions({ action: 'userChangePassword', name: 'root', passwordHash });
  await client.put('a', '2');
});

test('a function for auth replaces a token that is no longer valid', async (t) => {
  const open = await openApis(t);
  enforcePermissions(open.store);
  const root = { name: 'root', password: 'root' };
  let token = await tokenOf(open, root);
  const client = clientOf(t, open, { auth: async () => ({ token }) });
  await client.put('a', '1');
  const passwordHash = 'hash of root';
  open.store.changePermissions({ action: 'userChangePassword', name: 'root', passwordHash });
  token = await tokenOf(open, root);
  await client.put('a', '2');
});

test('the error of a call names a function that fails, returns nothing or does not end', async (t) => {
  const member = await startMember(t);
  const cases: [ClientOptions, RegExp][] = [
    [
      { auth: () => Promise.reject(new Error('no such file')) },
      /auth callback failed: no such file/,
    ],
    [{ tls: () => undefined as never }, /tls callback must return an object/],
    [{ auth: () => ({ name: 'ada' }) as never }, /auth must be \{ name, password \}/],
    [{ auth: () => new Promise(() => {}), connectTimeoutMs: 20 }, /took longer than 20 ms/],
  ];
  for (const [options, message] of cases) {
    const client = connect(t, member, { callTimeoutMs: 100, ...options });
    await failedAttempt(client);
    await assert.rejects(client.get('a'), message);
  }
  assert.equal(member.connectionsMade, 0);
});

function fromEnv(t: TestContext, env: Record<string, string>, options?: ClientOptions): Client {
  const before = process.env;
  process.env = env;
  try {
    const client = Client.fromEnv(options);
    t.after(() => client.close({ drainMs: 0 }));
    return client;
  } finally {
    process.env = before;
  }
}

test('Client.fromEnv() connects like the CLI, given the same environment variables', async (t) => {
  const { apis, authority, certificate } = await openSecuredApis(t);
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-variables-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const [ca, cert, key] = [authority.ca, certificate.cert, certificate.key].map((text, at) => {
    writeFileSync(join(folder, `${at}.pem`), text);
    return join(folder, `${at}.pem`);
  });
  for (const [at, variables] of [
    { LOCKSTEP_CACERT: ca, LOCKSTEP_CERT: cert, LOCKSTEP_KEY: key, LOCKSTEP_USER: 'root:root' },
    {
      ETCDCTL_CACERT: ca,
      ETCDCTL_CERT: cert,
      ETCDCTL_KEY: key,
      LOCKSTEP_CACERT: '',
      LOCKSTEP_USER: 'root',
      LOCKSTEP_PASSWORD: 'root',
    },
    {
      LOCKSTEP_CACERT: ca,
      LOCKSTEP_CERT: cert,
      LOCKSTEP_TLS_KEY: key,
      LOCKSTEP_KEY: 'a',
      LOCKSTEP_EVENT_KEY: 'a',
      LOCKSTEP_USER: 'root:root',
    },
  ].entries()) {
    const env = { LOCKSTEP_ENDPOINTS: apis.address, ...variables };
    await fromEnv(t, env, { learnEndpoints: false }).put('a', `${at}`);
    assert.equal(`${(await lockstep(['get', 'a'], { env })).stdout}`, `a\n${at}\n`);
  }
});

test('Client.fromEnv() prefers its options, and rejects incomplete environment variables immediately', async (t) => {
  const { address } = await startMember(t);
  await fromEnv(t, { LOCKSTEP_ENDPOINTS: 'no:such:address' }, { endpoints: address }).put('a', '1');
  for (const [env, message] of [
    [{ LOCKSTEP_USER: 'ada' }, /no password for user ada: set LOCKSTEP_PASSWORD/],
    [{ LOCKSTEP_CERT: 'a.pem' }, /LOCKSTEP_CERT requires LOCKSTEP_KEY/],
    [{ LOCKSTEP_CACERT: '/missing/ca.pem' }, /cannot read \/missing\/ca.pem \(LOCKSTEP_CACERT\)/],
  ] as const)
    assert.throws(() => fromEnv(t, env), { code: 'invalid_params', message });
});

test('a misspelled LOCKSTEP_ENDPOINTS is reported only if the default endpoint is used', async (t) => {
  const warnings = warningsOf(t);
  const { address } = await startMember(t);
  for (const name of ['LOCKSTEP_ENDPOINT', 'LOCKSTEP_URL']) {
    const env = { [name]: address };
    const both = { ...env, LOCKSTEP_ENDPOINTS: address };
    await fromEnv(t, env, { endpoints: address }).put('a', '1');
    await fromEnv(t, both).put('a', '1');
    assert.equal((await lockstep(['get', 'a', '--endpoints', address], { env })).stderr, '');
    assert.equal((await lockstep(['get', 'a'], { env: both })).stderr, '');
  }
  assert.deepEqual(warnings, []);

  // A missing CA file ends both before they connect to a member that may use the default port.
  const misspelled = (name: string) => ({ [name]: address, LOCKSTEP_CACERT: '/missing/ca.pem' });
  const advice = 'and using the default endpoint; set LOCKSTEP_ENDPOINTS instead';
  assert.throws(() => fromEnv(t, misspelled('LOCKSTEP_URL')), /cannot read/);
  assert.deepEqual(warnings, [`Client.fromEnv() is ignoring LOCKSTEP_URL ${advice}`]);
  const refusal = /LOCKSTEP_ENDPOINT is not a setting.* set LOCKSTEP_ENDPOINTS/;
  assert.throws(() => fromEnv(t, misspelled('LOCKSTEP_ENDPOINT')), refusal);
  const { stderr } = await lockstep(['get', 'a'], { env: misspelled('LOCKSTEP_ENDPOINT') });
  assert.match(stderr, refusal);
  const same = { ...misspelled('LOCKSTEP_ENDPOINT'), LOCKSTEP_ENDPOINT: 'localhost:2379' };
  const warned = await lockstep(['get', 'a'], { env: same });
  assert.equal(warned.stderr.split('\n')[0], `lockstep: ignoring LOCKSTEP_ENDPOINT ${advice}`);
});
