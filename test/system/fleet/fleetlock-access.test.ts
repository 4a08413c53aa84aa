/** What a caller without credentials can do on the port of `reboot serve`, in each setup. */
import assert from 'node:assert/strict';
import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { Operator } from '@lockstep/reboot-coordinator';
import { RebootServer } from '@lockstep/reboot-coordinator/internal/node';
import { TestAuthority } from '../../support/certificates.ts';
import { lockstep, Program, until } from '../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';

interface Setup {
  /** How the server logs in to the store. */
  readonly login: 'none' | 'password' | 'token' | 'certificate';
  readonly options: string;
  readonly hasToken?: boolean;
}

const groupToken = 'the-token-of-the-group';
const network = '--listen 0.0.0.0:0';
const everything = 'take release register monitor';

/**
 * - take: get a slot
 * - release: free the slot that another host holds
 * - register: add a host to the fleet's records
 * - monitor: read /metrics and /healthz
 */
const table: readonly (readonly [what: string, Setup, in20: string, now: string])[] = [
  ['a store without credentials', { login: 'none', options: network }, everything, everything],
  [
    'a password that the store does not need yet',
    { login: 'none', options: `${network} --user root:pw` },
    everything,
    everything,
  ],
  [
    'the default address',
    { login: 'password', options: '--listen localhost:0' },
    everything,
    everything,
  ],
  ['a password', { login: 'password', options: network }, everything, 'release monitor'],
  ['an auth token', { login: 'token', options: network }, everything, 'release monitor'],
  [
    'a certificate for the store',
    { login: 'certificate', options: network },
    everything,
    'release monitor',
  ],
  [
    'HTTPS alone',
    { login: 'password', options: `${network} HTTPS` },
    everything,
    'release monitor',
  ],
  [
    'a group with a token',
    { login: 'password', options: network, hasToken: true },
    'monitor',
    'monitor',
  ],
  ['--client-ca', { login: 'password', options: `${network} HTTPS CA` }, '', ''],
  [
    'the Kubernetes manifest',
    { login: 'password', options: `${network} --no-coordinate --no-fleetlock` },
    'monitor',
    'monitor',
  ],
  [
    '--allow-anonymous',
    { login: 'password', options: `${network} --allow-anonymous` },
    'no such option',
    everything,
  ],
];

interface Caller {
  readonly token?: string;
  readonly tls?: { readonly cert: string; readonly key: string };
}

async function startStore(t: TestContext, login: Setup['login'], authority: TestAuthority) {
  const [own, root] = [authority.issue('member'), authority.issue('root')];
  const hasTls = login === 'certificate';
  const flags = [
    '--cert-file',
    own.certFile,
    '--key-file',
    own.keyFile,
    '--trusted-ca-file',
    authority.caFile,
  ];
  const member = new MemberProcess((await planMembers(1, hasTls ? flags : []))[0]);
  t.after(() => member.kill());
  member.start();
  await member.program.said(/"event":"ready"/);
  const endpoints = `${hasTls ? 'https' : 'http'}://${member.address}`;
  const tls = hasTls ? { ca: authority.ca, cert: root.cert, key: root.key } : undefined;
  const auth = { name: 'root', password: 'pw' };
  if (login !== 'none') {
    await using first = new Client({ endpoints, tls });
    const users = new Auth(first);
    await users.addUser('root', 'pw');
    await users.grantRole('root', 'root');
    await users.enable();
  }
  const client = new Client({ endpoints, tls, auth: login === 'none' ? undefined : auth });
  t.after(() => client.close());
  const words = ['--endpoints', endpoints];
  if (login === 'password') words.push('--user', 'root:pw');
  if (hasTls)
    words.push('--cacert', authority.caFile, '--cert', root.certFile, '--key', root.keyFile);
  if (login === 'token') {
    const body = JSON.stringify({ name: 'root', password: 'pw' });
    const response = await fetch(`${endpoints}/v1/auth.login`, { method: 'POST', body });
    words.push('--token', (await response.json()).token);
  }
  return { client, words };
}

/** Gives a host a slot through another server, as if it had asked before an upgrade. */
async function grantSlot(client: Client, id: string): Promise<void> {
  const server = await RebootServer.start(client, { listen: '127.0.0.1:0', holdMs: 60_000 });
  const { status } = await fetch(`http://${server.address}/v1/pre-reboot`, {
    method: 'POST',
    headers: { 'fleet-lock-protocol': 'true', authorization: `Bearer ${groupToken}` },
    body: JSON.stringify({ client_params: { id, group: 'web' } }),
  }).finally(() => server.stop());
  assert.equal(status, 200);
}

async function start(t: TestContext, { login, options, hasToken }: Setup) {
  const authority = new TestAuthority(t);
  const { client, words } = await startStore(t, login, authority);
  const setGroup = async (...settings: string[]): Promise<void> => {
    const { code, stderr } = await lockstep([
      'reboot',
      'groups',
      'set',
      'web',
      ...settings,
      ...words,
    ]);
    assert.equal(code, 0, stderr);
  };
  const withToken = ['--token-file', authority.file('token', groupToken)];
  await setGroup('--limit', '5', ...(hasToken ? withToken : []));
  await grantSlot(client, 'holder');
  const { certFile, keyFile } = authority.issue('server');
  const files = {
    HTTPS: ['--cert-file', certFile, '--key-file', keyFile],
    CA: ['--client-ca', authority.caFile],
  };
  const own = options.split(' ').flatMap((word) => files[word] ?? word);
  const program = new Program(['reboot', 'serve', '--hold', '1m', ...own, ...words]);
  t.after(() => program.kill('SIGKILL'));
  const [, scheme, port] = await program.said(/ at (https?):\/\/[\d.]+:(\d+)/);

  /** Resolves with the HTTP status, or 0 if the connection is rejected. */
  const send = (path: string, id?: string, { token, tls }: Caller = {}): Promise<number> =>
    new Promise((resolve) => {
      const headers = {
        'fleet-lock-protocol': 'true',
        ...(token && { authorization: `Bearer ${token}` }),
      };
      const settings = {
        method: id ? 'POST' : 'GET',
        headers,
        agent: false,
        ca: authority.ca,
        ...tls,
      };
      (scheme === 'https' ? tlsRequest : plainRequest)(
        `${scheme}://127.0.0.1:${port}${path}`,
        settings,
        (response) => resolve(response.resume().statusCode ?? 0),
      )
        .on('error', () => resolve(0))
        .end(id && JSON.stringify({ client_params: { id, group: 'web' } }));
    });
  const host = { tls: authority.issue('host') };
  await until('it is healthy', async () => (await send('/healthz', undefined, host)) === 200);
  const incidents = async (): Promise<string[]> => {
    const status = await new Operator(client, { by: 'test' }).status();
    return (status.incidents ?? []).map(({ kind }) => kind);
  };
  return { client, program, send, host, incidents, words, addToken: () => setGroup(...withToken) };
}

for (const [what, setup, , expected] of table) {
  test(`${what}: a caller without credentials can ${expected || 'do nothing'}`, async (t) => {
    const { client, send } = await start(t, setup);
    const stateOf = async (id: string): Promise<string | undefined> =>
      JSON.parse((await client.get(`reboot/hosts/${id}`))?.value ?? '{}').state;
    await send('/v1/steady-state', 'holder');
    await send('/v1/steady-state', 'stranger');
    const can = {
      take: (await send('/v1/pre-reboot', 'taker')) === 200,
      release: (await stateOf('holder')) !== 'rebooting',
      register: (await stateOf('stranger')) !== undefined,
      monitor: (await send('/metrics')) === 200 && (await send('/healthz')) === 200,
    };
    assert.equal(
      Object.keys(can)
        .filter((name) => can[name])
        .join(' '),
      expected,
    );
  });
}

test('a rejection raises an incident, which ends once the hosts and then the group have a token', async (t) => {
  const { program, send, incidents, addToken, words } = await start(t, {
    login: 'password',
    options: network,
  });
  const zincati = { token: groupToken };
  await until('it has warned', () => /grants no slots.*: web\./.test(program.stderr));
  assert.equal(await send('/v1/steady-state', 'a', zincati), 200);
  assert.equal(await send('/v1/pre-reboot', 'a', zincati), 401);
  await until('the history has an alert', () =>
    /web needs attention|stands still/.test(program.stderr),
  );
  assert.deepEqual(await incidents(), ['needs-token']);
  const { stdout } = await lockstep(['reboot', 'status', ...words]);
  assert.match(
    stdout,
    /needs action: .*client at 127\.0\.0\.1 was rejected because group web has no token/,
  );

  await addToken();
  assert.equal(await send('/v1/pre-reboot', 'a', zincati), 200);
  assert.deepEqual(await incidents(), []);

  // Zincati never gets beyond this request on a host that was left out.
  assert.equal(await send('/v1/steady-state', 'b'), 401);
  await until('the incident is back', async () => (await incidents()).includes('needs-token'));
});

test('a client with a certificate needs no token', async (t) => {
  const { send, host } = await start(t, { login: 'password', options: `${network} HTTPS CA` });
  assert.equal(await send('/v1/pre-reboot', 'a', host), 200);
});
