import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError, resolveConfig } from './config.ts';
import { etcdIdleFlags } from './etcd-flags.ts';
import {
  durationMs,
  etcdFromEnvironment,
  etcdVariable,
  mergeSources,
  readEtcd,
} from './etcd-settings.ts';

test('all problems with etcd flags are reported together', () => {
  const wrong = { 'corrupt-check-time': 'x', proxy: 'on', 'snapshot-count': '5' };
  assert.throws(
    () => readEtcd(wrong),
    (error: unknown) => error instanceof ConfigError && error.problems.length === 2,
  );
});

test('variables have the names of etcd, and empty ones are ignored', () => {
  const given = etcdFromEnvironment({ ETCD_NAME: 'a', ETCD_DATA_DIR: '', ETCD_PRE_VOTE: 'true' });
  assert.deepEqual(given, { name: 'a', 'pre-vote': 'true' });
  assert.throws(() => mergeSources({}, { ETCD_PROXY: 'on' }), /ETCD_PROXY is on, but there is no/);
});

test('the command line cannot have a setting under both its etcd name and its Lockstep name', () => {
  assert.throws(
    () => mergeSources({ listen: '127.0.0.1:1', listenClientUrls: 'http://127.0.0.1:2' }, {}),
    /--listen-client-urls and --listen are the same setting; use only one of them/,
  );
  const kept = { autoCompactionRetention: '9', autoCompactionRevisions: '8' };
  assert.throws(
    () => mergeSources({ ...kept, autoCompactionMode: 'revision' }, {}),
    /--auto-compaction-retention and --auto-compaction-revisions are the same setting/,
  );
  const { raw } = mergeSources({ logLevel: 'panic' }, {});
  assert.deepEqual(raw, { logLevel: 'fatal' });
});

const [loopback, network] = ['127.0.0.1:2379', '10.0.0.5:2379'];

test('a source that sets client URLs replaces those of lower sources', () => {
  const both = { ETCD_LISTEN_CLIENT_URLS: `http://${loopback},http://${network}` };
  const addresses = (...given: Parameters<typeof mergeSources>) => {
    const { listen, alsoListen } = resolveConfig(mergeSources(...given).raw);
    return [listen, ...alsoListen];
  };
  assert.deepEqual(addresses({}, both), [loopback, network]);
  assert.deepEqual(addresses({ listenClientUrls: `http://${loopback}` }, both), [loopback]);
  assert.deepEqual(addresses({ listen: loopback }, both), [loopback]);
  assert.deepEqual(addresses({}, { ...both, LOCKSTEP_LISTEN: network }), [network]);
  const file = { listen: network, alsoListen: '10.0.0.5:1' };
  assert.deepEqual(addresses({ listenClientUrls: `http://${loopback}` }, {}, file), [loopback]);
  // --also-listen is a separate setting: its value in the file remains in force.
  assert.deepEqual(addresses({ listen: loopback }, {}, file), [loopback, '10.0.0.5:1']);
  assert.deepEqual(addresses({ alsoListen: '' }, {}, file), [network]);
});

test('a source that sets metrics URLs replaces those of lower sources', () => {
  const variables = { ETCD_LISTEN_METRICS_URLS: `http://${loopback},http://${network}` };
  const over = [
    mergeSources({ listenMetricsUrls: `http://${loopback}` }, variables),
    mergeSources({}, { ...variables, LOCKSTEP_METRICS_LISTEN: loopback }),
  ];
  for (const { raw } of over) assert.deepEqual(resolveConfig(raw).metricsListen, [loopback]);
  const { raw } = mergeSources({ metricsListen: '' }, variables);
  assert.deepEqual(resolveConfig(raw).metricsListen, []);
});

test('the mode determines the unit of the retention, even if they come from different sources', () => {
  const kept = (...given: Parameters<typeof mergeSources>) => {
    const config = resolveConfig(mergeSources(...given).raw);
    const { autoCompactionMode: mode, autoCompactionRetentionMs: ms } = config;
    return mode === 'revision' ? config.autoCompactionRevisions : mode === 'periodic' ? ms : mode;
  };
  const [flag, variable] = [
    { autoCompactionRetention: '1000' },
    { ETCD_AUTO_COMPACTION_RETENTION: '1000' },
  ];
  assert.equal(kept(flag, { ETCD_AUTO_COMPACTION_MODE: 'revision' }), 1000);
  assert.equal(kept(flag, { LOCKSTEP_AUTO_COMPACTION_MODE: 'revision' }), 1000);
  assert.equal(kept(flag, {}, { autoCompactionMode: 'revision' }), 1000);
  assert.equal(kept({ autoCompactionMode: 'revision' }, variable), 1000);
  const periodic = { autoCompactionMode: 'periodic' };
  assert.equal(kept(periodic, { ...variable, ETCD_AUTO_COMPACTION_MODE: 'revision' }), 3.6e9);
  // As in etcd, 0 keeps all history in both modes.
  for (const autoCompactionMode of ['periodic', 'revision']) {
    assert.equal(kept({ autoCompactionMode }, { ETCD_AUTO_COMPACTION_RETENTION: '0' }), 'off');
  }
});

test('a single address is chosen from several URLs: one for other hosts if possible', () => {
  const chosen = (...urls: string[]) =>
    readEtcd({ 'listen-peer-urls': urls.map((host) => `http://${host}:1`).join() }).raw;
  assert.deepEqual(chosen('127.0.0.1', '0.0.0.0'), { peerListen: 'http://0.0.0.0:1' });
  assert.deepEqual(chosen('0.0.0.0', '10.0.0.5'), { peerListen: 'http://10.0.0.5:1' });
  assert.deepEqual(chosen('localhost', '[::1]'), { peerListen: 'http://localhost:1' });
});

test('LOCKSTEP_DEFAULT_* variables of an image are overridden by all other settings', () => {
  const image = {
    LOCKSTEP_DEFAULT_DATA_DIR: '/image',
    LOCKSTEP_DEFAULT_LISTEN: '0.0.0.0:2379',
  };
  const settings = (...given: Parameters<typeof mergeSources>) => {
    const { raw, warnings } = mergeSources(...given);
    assert.deepEqual(warnings, []);
    return [raw.dataDir, raw.listen];
  };
  assert.deepEqual(settings({}, image), ['/image', '0.0.0.0:2379']);
  assert.deepEqual(settings({}, { ...image, ETCD_DATA_DIR: '/x' }), ['/x', '0.0.0.0:2379']);
  assert.deepEqual(settings({}, image, { listen: network }), ['/image', network]);
  const file = { given: { 'data-dir': '/x' }, where: 'etcd.yml', namedBy: '--config-file' };
  assert.deepEqual(settings({}, image, {}, file), ['/x', '0.0.0.0:2379']);
});

test("an image's wildcard addresses cause a warning only in a cluster", () => {
  const warningsOf = (variables: Record<string, string>) => {
    const image = {
      LOCKSTEP_DEFAULT_LISTEN: '0.0.0.0:2379',
      LOCKSTEP_DEFAULT_PEER_LISTEN: '0.0.0.0:2380',
    };
    const { raw, nameOf } = mergeSources({}, { ...image, ...variables });
    return resolveConfig(raw, undefined, nameOf).warnings.join();
  };
  assert.equal(warningsOf({}), '');
  assert.match(warningsOf({ LOCKSTEP_LISTEN: '0.0.0.0:2379' }), /^LOCKSTEP_LISTEN is a wildcard/);
  assert.match(warningsOf({ LOCKSTEP_ADVERTISE: '0.0.0.0:2379' }), /other hosts cannot connect/);
  assert.match(
    warningsOf({ LOCKSTEP_NAME: 'a', LOCKSTEP_INITIAL_CLUSTER: 'a=a:2380,b=b:2380,c=c:2380' }),
    /^in a container, LOCKSTEP_ADVERTISE must be set/,
  );
});

test('a file of --config-file replaces the other settings of etcd, with a warning', () => {
  const file = { given: { name: 'a' }, where: 'etcd.yml', namedBy: 'ETCD_CONFIG_FILE' };
  const variables = { ETCD_NAME: 'b', ETCD_CONFIG_FILE: 'etcd.yml', LOCKSTEP_DATA_DIR: '/x' };
  const { raw, warnings } = mergeSources({ logLevel: 'debug' }, variables, {}, file);
  assert.deepEqual(raw, { name: 'a', dataDir: '/x' });
  assert.match(
    warnings.join(),
    /^--log-level, ETCD_NAME have no effect: as in etcd, the file passed to ETCD/,
  );
  const { raw: combined } = mergeSources({}, variables, {}, { ...file, namedBy: undefined });
  assert.equal(combined.name, 'b');
});

for (const [name, value] of [
  ...([
    ['name', 'a b'],
    ['listen-client-urls', 'a:1'],
    ['listen-peer-urls', 'http://a'],
  ] as const),
  ...([
    ['advertise-client-urls', 'ftp://a:1'],
    ['initial-cluster', 'a'],
  ] as const),
  ...([
    ['initial-cluster-state', 'old'],
    ['heartbeat-interval', 'fast'],
  ] as const),
  ...([
    ['election-timeout', '-1'],
    ['quota-backend-bytes', 'all'],
  ] as const),
  ...([
    ['auto-compaction-mode', 'x'],
    ['auto-compaction-retention', '1 day'],
  ] as const),
  ...([
    ['client-cert-auth', 'maybe'],
    ['auto-tls', 'maybe'],
    ['debug', '2'],
  ] as const),
  ...([
    ['tls-min-version', 'TLS1.0'],
    ['cipher-suites', 'RC4'],
    ['log-level', 'loud'],
  ] as const),
  ...([
    ['peer-crl-file', 'x'],
    ['peer-cert-allowed-cn', 'x'],
    ['cert-file', 'x'],
  ] as const),
  ...([
    ['self-signed-cert-validity', 'x'],
    ['auth-token-ttl', 'x'],
    ['max-txn-ops', 'x'],
  ] as const),
] as const) {
  test(`an invalid or incomplete ${name} is refused with its name`, () => {
    const variable = etcdVariable(name);
    assert.throws(
      () => {
        const { raw, nameOf } = mergeSources({}, { [variable]: value });
        resolveConfig(raw, undefined, nameOf);
      },
      (error: unknown) => error instanceof ConfigError && error.message.includes(variable),
    );
  });
}

test('--auto-tls has no effect on plaintext URLs, as in etcd', () => {
  const urls = { listenClientUrls: 'http://127.0.0.1:1', listenPeerUrls: 'http://127.0.0.1:2' };
  const plain = mergeSources({ ...urls, autoTls: true }, { ETCD_PEER_AUTO_TLS: 'true' });
  assert.deepEqual(plain.selfSigned, []);
  assert.match(
    plain.warnings.join('\n'),
    /^--auto-tls has no effect because .* use https:\/\/127\.0\.0\.1:1\nETCD_PEER_AUTO_TLS has no effect/,
  );
  const { clientTls, peerTls } = resolveConfig(plain.raw);
  assert.deepEqual([clientTls, peerTls], [undefined, undefined]);

  const mixed = { listenClientUrls: 'http://127.0.0.1:1,https://127.0.0.1:3', autoTls: true };
  const { raw, nameOf } = mergeSources(mixed, {});
  assert.throws(
    () => resolveConfig(raw, undefined, nameOf),
    /:1 is a plaintext URL, .* remove --auto-tls$/,
  );
});

test('a problem names the setting as it was given', () => {
  const { raw, nameOf } = mergeSources(
    { heartbeatInterval: 'x' },
    { ETCD_NAME: 'a b', LOCKSTEP_HASH_CHECK_MS: '1' },
  );
  assert.throws(
    () => resolveConfig(raw, undefined, nameOf),
    /- ETCD_NAME must be .*\n.*- --heartbeat-interval must be .*\n.*- LOCKSTEP_HASH_CHECK_MS must be/,
  );
});

test('an unknown ETCD variable causes a warning unless Kubernetes sets it', () => {
  const { warnings } = mergeSources(
    {},
    {
      ETCD_SNAPSHOT_CONT: '1',
      ETCDCTL_API: '3',
      ETCD_SERVICE_HOST: '10.0.0.1',
      ETCD_PORT: 'tcp://10.0.0.1:2379',
      ETCD_PORT_2379_TCP: 'x',
      ETCD_CLIENT_SERVICE_PORT: '1',
      ETCD_UNSUPPORTED_ARCH: 'arm64',
      ETCD_SNAPSHOT_COUNT: '7',
    },
  );
  assert.deepEqual(warnings, [
    `ETCD_SNAPSHOT_COUNT has no effect: ${etcdIdleFlags['snapshot-count']}`,
    'ETCD_SNAPSHOT_CONT is not a known setting',
  ]);
});

test('a misspelt LOCKSTEP variable causes a warning, but a variable of a CLI command does not', () => {
  const { warnings } = mergeSources(
    {},
    {
      LOCKSTEP_DATADIR: '/var/lib/lockstep',
      LOCKSTEP_NAME: 'a',
      LOCKSTEP_USER: 'root',
      LOCKSTEP_KEY: 'key.pem',
      LOCKSTEP_ENDPOINTS: 'a:1',
      LOCKSTEP_PORT: 'tcp://10.0.0.1:1',
      LOCKSTEP_SERVICE_HOST: '10.0.0.1',
    },
  );
  assert.deepEqual(warnings, [
    'LOCKSTEP_DATADIR is not a known setting; did you mean LOCKSTEP_DATA_DIR?',
  ]);
});

test('the variables of a complete unit file of etcd configure a member', () => {
  const { raw } = mergeSources(
    {},
    {
      ETCD_NAME: 'b',
      ETCD_DATA_DIR: '/var/lib/etcd/default',
      ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
      ETCD_ADVERTISE_CLIENT_URLS: 'http://10.0.0.2:2379',
      ETCD_LISTEN_PEER_URLS: 'http://0.0.0.0:2380',
      ETCD_INITIAL_ADVERTISE_PEER_URLS: 'http://10.0.0.2:2380',
      ETCD_INITIAL_CLUSTER: 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380',
      ETCD_INITIAL_CLUSTER_TOKEN: 'tea',
      ETCD_INITIAL_CLUSTER_STATE: 'new',
      ETCD_AUTO_COMPACTION_MODE: 'revision',
      ETCD_AUTO_COMPACTION_RETENTION: '5000',
    },
  );
  const config = resolveConfig(raw);
  assert.deepEqual(
    [config.name, config.listen, config.advertise, config.peerAdvertise],
    ['b', '0.0.0.0:2379', '10.0.0.2:2379', '10.0.0.2:2380'],
  );
  assert.deepEqual(
    config.initialCluster.map(({ name, address }) => `${name}=${address}`),
    ['a=10.0.0.1:2380', 'b=10.0.0.2:2380', 'c=10.0.0.3:2380'],
  );
  assert.equal(config.autoCompactionRevisions, 5000);
});

test('the scheme of a URL must match the certificates of the port', () => {
  const certificates = { ETCD_CERT_FILE: 's.pem', ETCD_KEY_FILE: 's-key.pem' };
  const peers = {
    ETCD_PEER_CERT_FILE: 'p.pem',
    ETCD_PEER_KEY_FILE: 'p-key.pem',
    ETCD_PEER_TRUSTED_CA_FILE: 'ca.pem',
  };
  const urls = (client: string, peer: string) => ({
    ETCD_LISTEN_CLIENT_URLS: `${client}://10.0.0.1:2379`,
    ETCD_ADVERTISE_CLIENT_URLS: `${client}://10.0.0.1:2379`,
    ETCD_LISTEN_PEER_URLS: `${peer}://10.0.0.1:2380`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `${peer}://10.0.0.1:2380`,
    ETCD_INITIAL_CLUSTER: `default=${peer}://10.0.0.1:2380`,
  });
  const outcomeOf = (variables: Record<string, string>): readonly string[] => {
    try {
      const { listen, advertise, peerListen, peerAdvertise, initialCluster } = resolveConfig(
        mergeSources({}, variables).raw,
      );
      return [
        listen,
        advertise,
        peerListen,
        peerAdvertise,
        ...initialCluster.map((m) => m.address),
      ];
    } catch (error) {
      assert.ok(error instanceof ConfigError, String(error));
      return error.problems;
    }
  };
  const [client, peer] = ['10.0.0.1:2379', '10.0.0.1:2380'];
  const taken = [client, client, peer, peer, peer];
  assert.deepEqual(outcomeOf({ ...urls('http', 'http') }), taken);
  assert.deepEqual(outcomeOf({ ...urls('https', 'http'), ...certificates }), taken);
  assert.deepEqual(outcomeOf({ ...urls('https', 'https'), ...certificates, ...peers }), taken);
  assert.deepEqual(outcomeOf(urls('https', 'https')), [
    `https://${client} requires a certificate; set --cert-file and --key-file, or use http://${client}`,
    `https://${peer} requires a certificate; set --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, or use http://${peer}`,
  ]);
  assert.deepEqual(outcomeOf({ ...urls('http', 'http'), ...certificates }), [
    `http://${client} is a plaintext URL, but --cert-file makes the port TLS-only; use https://${client}, or remove --cert-file`,
  ]);
  const metrics = (scheme: string) => ({ ETCD_LISTEN_METRICS_URLS: `${scheme}://10.0.0.1:2381` });
  const secure = { ...urls('https', 'http'), ...certificates };
  assert.deepEqual(outcomeOf({ ...secure, ...metrics('http') }), taken);
  assert.deepEqual(outcomeOf({ ...secure, ...metrics('https') }), taken);
  assert.match(
    outcomeOf({ ...urls('http', 'http'), ...metrics('https') }).join(),
    /^https:\/\/10\.0\.0\.1:2381 requires a certificate; set --cert-file and --key-file/,
  );
  const mixed = { ...urls('https', 'http'), ETCD_ADVERTISE_CLIENT_URLS: 'http://a.example:2379' };
  assert.match(
    outcomeOf({ ...mixed, ...certificates }).join(),
    /^http:\/\/a\.example:2379 is a plaintext URL/,
  );
  // All addresses of a port must have the same scheme.
  const other = 'http://127.0.0.1:2379';
  const both = { ...urls('https', 'http'), ETCD_LISTEN_CLIENT_URLS: `https://${client},${other}` };
  assert.match(
    outcomeOf({ ...both, ...certificates }).join(),
    /^http:\/\/127\.0\.0\.1:2379 is a plaintext URL/,
  );
  assert.match(outcomeOf(both).join(), /^https:\/\/10\.0\.0\.1:2379 requires a certificate/);
});

test('durationMs reads durations in the syntax of Go', () => {
  const texts = ['0', '90s', '1h30m', '1.5h', '250ms', '5', 'h', '1d', ''];
  const ms = [0, 90_000, 5_400_000, 5_400_000, 250, ...Array(4).fill(undefined)];
  assert.deepEqual(texts.map(durationMs), ms);
});

test('an empty variable for the names of members is refused if clients have the same CA', () => {
  const empty = { LOCKSTEP_PEER_CERT_ALLOWED_CN: '' };
  const file = { trustedCaFile: 'ca.pem', peerTrustedCaFile: 'ca.pem' };
  assert.throws(() => mergeSources({}, empty, file), /LOCKSTEP_PEER_CERT_ALLOWED_CN is empty/);
  for (const safe of [{ trustedCaFile: 'clients.pem' }, { peerCertAllowedHostname: 'a' }]) {
    assert.deepEqual(mergeSources({}, empty, { ...file, ...safe }).raw, { ...file, ...safe });
  }
});
