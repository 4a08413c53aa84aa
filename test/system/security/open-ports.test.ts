/**
 * What a caller without credentials on another host can do in each documented setup of a member or
 * gateway, beside 2.0. The FleetLock port has a table of its own.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { EtcdProcess, noEtcd } from '../../support/etcd/etcd-process.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { accepts, listsMembers } from '../../support/network/stranger.ts';
import { lockstep, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';

// In a setup, CLIENT, PEER and STATUS stand for ports, and CERT, KEY and CA for files.
const all = '--listen 0.0.0.0:CLIENT';
const peers = '--peer-listen 0.0.0.0:PEER --peer-advertise 127.0.0.1:PEER';
const trustedPeers = '--peer-listen http://0.0.0.0:PEER --peer-advertise 127.0.0.1:PEER';
const tls = '--cert-file CERT --key-file KEY';
const peerTls = '--peer-cert-file CERT --peer-key-file KEY --peer-trusted-ca-file CA';
const password = 'ETCD_ROOT_PASSWORD=secret';
const image = 'LOCKSTEP_DEFAULT_LISTEN=0.0.0.0:CLIENT LOCKSTEP_DEFAULT_PEER_LISTEN=0.0.0.0:PEER';
const compose = `${image} LOCKSTEP_LISTEN=0.0.0.0:CLIENT LOCKSTEP_PEER_ADVERTISE=http://127.0.0.1:PEER LOCKSTEP_METRICS_LISTEN=127.0.0.1:STATUS`;
const etcdUrls = (scheme) =>
  `--listen-client-urls ${scheme}://0.0.0.0:CLIENT --listen-peer-urls ${scheme}://0.0.0.0:PEER`;
const gateway =
  '--upstream UPSTREAM --upstream-cert-file CERT --upstream-key-file KEY --upstream-trusted-ca-file CA';

/** Each row has the settings, what a stranger can do, and what it could do in 2.0 if that differs. */
const members = {
  'the defaults': ['--listen 127.0.0.1:CLIENT', 'nothing'],
  'no credentials': [`${all} ${peers}`, 'write, join, monitor'],
  'auth enable': [`${all} AUTH`, 'monitor', 'join, monitor'],
  'auth enable, with peer settings': [`${all} ${peers} AUTH`, 'auth enable fails', 'join, monitor'],
  'auth enable, with an http:// peer URL': [`${all} ${trustedPeers} AUTH`, 'join, monitor'],
  'a password': [`${all} ${password}`, 'monitor'],
  'a password, with peer settings': [`${all} ${peers} ${password}`, 'exits', 'join, monitor'],
  'client certificates': [`${all} ${tls} --trusted-ca-file CA`, 'nothing'],
  'client certificates, with peer settings': [
    `${all} ${peers} ${tls} --trusted-ca-file CA`,
    'exits',
    'join',
  ],
  'TLS alone': [`${all} ${tls}`, 'write, monitor'],
  'the settings of member init and reboot init': [
    `${all} ${peers} ${tls} ${peerTls} ${password}`,
    'monitor',
  ],
  'the image': [image, 'exits'],
  'the image with a password': [`${image} ${password}`, 'monitor'],
  'the image, then auth enable': [
    `${image} LOCKSTEP_LISTEN=0.0.0.0:CLIENT AUTH`,
    'monitor',
    'join, monitor',
  ],
  Compose: [compose, 'write, join, monitor'],
  'Compose, then auth enable': [`${compose} AUTH`, 'join, monitor'],
  'the Kubernetes manifest': [
    `${image} ${password} LOCKSTEP_PEER_ADVERTISE=127.0.0.1:PEER ${peerTls} LOCKSTEP_METRICS_LISTEN=0.0.0.0:STATUS`,
    'monitor',
  ],
  "etcd's flags": [`${etcdUrls('http')} ${password}`, 'join, monitor'],
  "etcd's flags with --peer-auto-tls": [
    `${etcdUrls('https')} --auto-tls --peer-auto-tls ${password}`,
    'join, monitor',
  ],
};

/** The upstream etcd requires client certificates, and has users if the settings say USERS. */
const gateways = {
  'on loopback': [`${gateway} --listen 127.0.0.1:CLIENT`, 'nothing'],
  'in the image': [`${gateway} ${image}`, 'exits', 'write, monitor'],
  'with a second address': [
    `${gateway} --listen 127.0.0.1:PEER --also-listen 0.0.0.0:CLIENT`,
    'exits',
    'write, monitor',
  ],
  'with users upstream': [`${gateway} ${all} USERS`, 'monitor'],
  'with client certificates': [`${gateway} ${all} ${tls} --trusted-ca-file CA`, 'nothing'],
  'open on purpose': [`${gateway} ${all} LOCKSTEP_ALLOW_ANONYMOUS=true`, 'write, monitor'],
};

async function enableAuth(flags, command) {
  await lockstep(['user', 'add', 'root', ...flags], { command, input: 'secret' });
  return (await lockstep(['auth', 'enable', ...flags], { command })).code === 0;
}

async function startEtcd(t, { CERT, KEY, CA }, hasUsers) {
  const flags = [
    '--cert-file',
    CERT,
    '--key-file',
    KEY,
    '--trusted-ca-file',
    CA,
    '--client-cert-auth',
  ];
  const health = `127.0.0.1:${await freePortRun(1)}`;
  const etcd = await EtcdProcess.start(temporaryDirectory(), { flags, health });
  t.after(() => etcd.kill());
  const url = `https://${etcd.address}`;
  const login = ['--endpoints', url, '--cert', CERT, '--key', KEY, '--cacert', CA];
  for (const line of hasUsers ? ['user add root:secret', 'auth enable'] : []) {
    const { code } = await lockstep([...login, ...line.split(' ')], { executable: 'etcdctl' });
    assert.equal(code, 0, line);
  }
  return url;
}

async function strangersAccess(t, settings, command) {
  const authority = new TestAuthority(t);
  const { certFile: CERT, keyFile: KEY } = authority.issue('root');
  const CLIENT = await freePortRun(3);
  const names = { CLIENT, PEER: CLIENT + 1, STATUS: CLIENT + 2, CERT, KEY, CA: authority.caFile };
  if (settings.includes('UPSTREAM '))
    names.UPSTREAM = await startEtcd(t, names, settings.endsWith(' USERS'));
  const words = settings
    .replace(/ (AUTH|USERS)$/, '')
    .replace(/\b(CLIENT|PEER|STATUS|CERT|KEY|CA|UPSTREAM)\b/g, (name) => names[name])
    .split(' ');
  const assignments = words.filter((word) => word.includes('=')).map((word) => word.split('='));
  const variables = { LOCKSTEP_WAL_SEGMENT_BYTES: '1048576', ...Object.fromEntries(assignments) };
  const flags = words.filter((word) => !word.includes('='));
  const directory = temporaryDirectory();
  const server = new Program(['serve', ...flags], { command, variables, directory });
  t.after(() => server.kill('SIGKILL'));
  await until('it is ready or exits', () => server.exit ?? /"event":"ready"/.test(server.stdout));
  if (server.exit !== undefined) {
    assert.match(server.stderr, /anyone who can reach/);
    return 'exits';
  }
  if (
    settings.endsWith(' AUTH') &&
    !(await enableAuth(['--endpoints', `127.0.0.1:${CLIENT}`], command))
  )
    return 'auth enable fails';
  const writes = [CLIENT, names.STATUS].map((port) => accepts(port, 'PUT', '/v1/kv/a'));
  const can = {
    write: (await Promise.all(writes)).includes(true),
    join: await listsMembers(t, names.PEER),
    monitor: (await accepts(CLIENT, 'GET', '/metrics')) && (await accepts(CLIENT, 'GET', '/livez')),
  };
  return (
    Object.keys(can)
      .filter((action) => can[action])
      .join(', ') || 'nothing'
  );
}

const released = noHistory ? undefined : await releasedCommand();

for (const [kind, rows, skip] of [
  ['a member', members, false],
  ['a gateway', gateways, noEtcd],
]) {
  describe(kind, { concurrency: 3, skip }, () => {
    for (const [name, [settings, now, before = now]] of Object.entries(rows)) {
      test(`${name}: ${now}`, async (t) => assert.equal(await strangersAccess(t, settings), now));
      test(`${name}, in 2.0: ${before}`, { skip: noHistory }, async (t) =>
        assert.equal(await strangersAccess(t, settings, released), before),
      );
    }
  });
}

test('a gateway that lends its certificate exits when its cluster loses its users', {
  skip: noEtcd,
}, async (t) => {
  const authority = new TestAuthority(t);
  const { certFile: CERT, keyFile: KEY } = authority.issue('root');
  const CA = authority.caFile;
  const url = await startEtcd(t, { CERT, KEY, CA }, true);
  const files = [
    '--upstream-cert-file',
    CERT,
    '--upstream-key-file',
    KEY,
    '--upstream-trusted-ca-file',
    CA,
  ];
  const server = new Program(['serve', '--listen', '0.0.0.0:0', '--upstream', url, ...files]);
  t.after(() => server.kill('SIGKILL'));
  await server.said(/"event":"ready"/);
  const login = ['--endpoints', url, '--cert', CERT, '--key', KEY, '--cacert', CA];
  await lockstep([...login, 'auth', 'disable'], { executable: 'etcdctl' });
  assert.equal((await server.ended()).code, 1);
  assert.match(server.stderr, /has no users.* --trusted-ca-file .* --allow-anonymous/);
});
