import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ConfigError,
  defaults,
  mergeRaw,
  type RawConfig,
  rawFromEnvironment,
  rawFromSettings,
  resolveConfig,
  settingKeys,
  settingName,
  settingVariable,
  splitAddress,
} from './config.ts';

function problemsOf(raw: RawConfig): readonly string[] {
  try {
    resolveConfig(raw);
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems;
  }
  return assert.fail('it was accepted');
}

test('an undefined setting leaves that of another source in use', () => {
  assert.deepEqual(rawFromSettings({ name: 'a', walSegmentBytes: undefined }), { name: 'a' });
});

const three = 'a=127.0.0.1:2380,b=127.0.0.1:2382,c=127.0.0.1:2384';

test('the default configuration is a single durable member on the default ports', () => {
  const config = resolveConfig({});
  assert.deepEqual(config, {
    ...defaults,
    advertise: '127.0.0.1:2379',
    alsoListen: [],
    metricsListen: [],
    metricsTls: [],
    peerListen: '127.0.0.1:2380',
    peerAdvertise: '127.0.0.1:2380',
    hasPeerSetting: false,
    initialCluster: [{ name: 'default', address: '127.0.0.1:2380' }],
    initialClusterState: 'new',
    join: undefined,
    clientTls: undefined,
    peerTls: undefined,
    peerPort: { kind: 'closed' },
    warnings: [],
  });
});

test('the peer port defaults to the client port + 1, on the same host', () => {
  const config = resolveConfig({ listen: '10.0.0.5:7000' });
  assert.equal(config.peerListen, '10.0.0.5:7001');
  assert.equal(config.peerAdvertise, '10.0.0.5:7001');
});

test('port 0 lets the system choose both ports', () => {
  assert.equal(resolveConfig({ listen: '127.0.0.1:0' }).peerListen, '127.0.0.1:0');
});

test('settings accept numbers and lists as text, and an initial cluster as text or map', () => {
  const config = resolveConfig({
    name: 'a',
    heartbeatMs: '50',
    allowOrigins: 'https://a.example, https://b.example',
    initialCluster: { b: '127.0.0.1:2382', a: '127.0.0.1:2380', c: '127.0.0.1:2384' },
  });
  assert.equal(config.heartbeatMs, 50);
  assert.deepEqual(config.allowOrigins, ['https://a.example', 'https://b.example']);
  const repeated = { allowOrigins: ['https://a.example,https://b.example', 'https://c.example'] };
  assert.equal(resolveConfig(repeated).allowOrigins.length, 3);
  assert.deepEqual(
    config.initialCluster,
    resolveConfig({ name: 'a', initialCluster: three }).initialCluster,
  );
});

test('an invalid address is refused with its flag and the expected form', () => {
  for (const [bad, expected] of [
    ['2379', /--listen must be in the form host:port, for example .*got "2379"/],
    [':2379', /--listen must be in the form host:port/],
    [
      'unix://a:1',
      /--listen is unix:\/\/a:1; a URL must be in the form http:\/\/host:port or https/,
    ],
    ['10.0.0.1:70000', /has a port number greater than 65535/],
    ['::1:2379', /must be enclosed in brackets, for example \[::1\]:2379/],
    [2379, /--listen must be host:port/],
  ] as const) {
    const [problem = '', ...more] = problemsOf({ listen: bad });
    assert.match(problem, expected);
    assert.deepEqual(more, []);
  }
});

test('two spellings of an IPv6 address are the same address', () => {
  const place = { name: 'a', listen: '[::1]:2379' };
  const long = resolveConfig({ ...place, initialCluster: 'a=[0:0::1]:2380' });
  // The ids of the cluster and its members follow from the list as it is written.
  assert.equal(long.peerAdvertise, '[0:0::1]:2380');
  assert.match(
    problemsOf({
      ...place,
      initialCluster: 'a=[::1]:2380,b=[0:0::1]:2380,c=[::1]:2384',
    }).join(),
    /assigns \[0:0::1\]:2380 to more than one member/,
  );
  assert.match(
    problemsOf({ listen: '[::1]:2379', peerListen: '[0::1]:2379' }).join(),
    /use different ports/,
  );
  assert.equal(resolveConfig({ listen: '[0::0]:2379' }).warnings.length, 2, 'all addresses');
});

test('quotation marks around a value are named', () => {
  assert.match(problemsOf({ name: '"a"' }).join(), /\(got "a", including the quotation marks\)$/);
});

test('all invalid names, numbers and levels are reported together', () => {
  const problems = problemsOf({
    name: 'a b',
    heartbeatMs: 'soon',
    walSegmentBytes: 8,
    logLevel: 'loud',
  });
  assert.equal(problems.length, 4, problems.join('\n'));
  assert.match(problems.join('\n'), /--name must be at most 64 letters/);
  assert.match(problems.join('\n'), /--heartbeat-ms must be a whole number.*got "soon"/);
  assert.match(problems.join('\n'), /--wal-segment-bytes must be a whole number from 65536/);
  assert.match(problems.join('\n'), /--log-level must be one of trace, debug/);
});

test('an initial cluster must contain this member, with its own peer address', () => {
  assert.match(
    problemsOf({ name: 'd', initialCluster: three })[0] ?? '',
    /--name is "d", but the listed members are a, b, c/,
  );
  assert.match(
    problemsOf({ name: 'b', initialCluster: three })[0] ?? '',
    /lists "b" at 127\.0\.0\.1:2382, but its peer address is 127\.0\.0\.1:2380; .*--peer-listen 127\.0\.0\.1:2382/,
  );
  const fits = resolveConfig({ name: 'b', initialCluster: three, listen: '127.0.0.1:2381' });
  assert.equal(fits.initialCluster.length, 3);
});

test('an initial cluster with duplicate names or addresses is refused', () => {
  const problems = problemsOf({
    name: 'a',
    initialCluster: 'a=127.0.0.1:2380,a=127.0.0.1:2380,c=127.0.0.1:1',
  });
  assert.match(problems.join('\n'), /lists "a" more than once/);
  assert.match(problems.join('\n'), /assigns 127\.0\.0\.1:2380 to more than one member/);
});

test('an entry of the initial cluster that is not in the form name=host:port is refused', () => {
  assert.match(
    problemsOf({ initialCluster: 'default' })[0] ?? '',
    /"default" is not in the form name=host:port/,
  );
});

test('a cluster of 1, 3 or 5 members is accepted, 2 and 4 warn, 0 and 6 are refused', () => {
  const clusterOf = (size: number) =>
    Array.from({ length: size }, (_, at) => `m${at}=127.0.0.1:${2380 + 2 * at}`).join(',');
  for (const size of [1, 3, 5]) {
    assert.deepEqual(resolveConfig({ name: 'm0', initialCluster: clusterOf(size) }).warnings, []);
  }
  for (const size of [2, 4]) {
    const { warnings } = resolveConfig({ name: 'm0', initialCluster: clusterOf(size) });
    assert.match(warnings[0] ?? '', new RegExp(`no more failures than a cluster of ${size - 1}`));
  }
  assert.match(
    problemsOf({ name: 'm0', initialCluster: clusterOf(6) })[0] ?? '',
    /must list 1, 3 or 5/,
  );
  assert.match(problemsOf({ initialCluster: [] })[0] ?? '', /must list 1, 3 or 5/);
});

test('an election timeout shorter than five heartbeats is refused', () => {
  assert.match(problemsOf({ heartbeatMs: 300 })[0] ?? '', /so 1500 or more/);
  assert.equal(resolveConfig({ heartbeatMs: 200 }).electionMs, 1000);
});

test('a wildcard listen address needs an advertise address in a cluster, and causes a warning for a single member', () => {
  const alone = resolveConfig({ listen: '0.0.0.0:2379' });
  assert.equal(alone.advertise, '127.0.0.1:2379');
  assert.equal(alone.warnings.length, 2);
  const problems = problemsOf({ join: '127.0.0.1:2384', listen: '0.0.0.0:2379' });
  assert.match(
    problems.join('\n'),
    /--peer-advertise must be set to an address that other hosts can reach/,
  );
  const listed = resolveConfig({ name: 'a', initialCluster: three, peerListen: '0.0.0.0:2380' });
  assert.deepEqual([listed.peerAdvertise, listed.warnings], ['127.0.0.1:2380', []]);
  // etcd starts too, and clients connect to the addresses that they were given.
  const advertised = resolveConfig({ advertise: '0.0.0.0:2379', peerAdvertise: '10.0.0.5:2380' });
  assert.equal(advertised.advertise, '10.0.0.5:2379');
  assert.match(advertised.warnings.join(), /^--advertise is 0.* which other hosts cannot connect/);
});

test('clients and peers cannot share a port', () => {
  assert.match(problemsOf({ peerListen: '127.0.0.1:2379' })[0] ?? '', /use different ports/);
});

test('each setting has an environment variable, and an empty variable is ignored', () => {
  const environment = Object.fromEntries(settingKeys.map((key) => [settingVariable(key), 'x']));
  assert.deepEqual(Object.keys(rawFromEnvironment(environment)).sort(), [...settingKeys].sort());
  assert.equal(settingVariable('dataDir'), 'LOCKSTEP_DATA_DIR');
  assert.equal(settingVariable('allowOrigins'), 'LOCKSTEP_ALLOW_ORIGIN');
  assert.deepEqual(rawFromEnvironment({ LOCKSTEP_NAME: '', HOME: '/root' }), {});
});

test('flags override variables, variables override the file, and the file overrides defaults', () => {
  const merged = mergeRaw(
    { name: 'flag' },
    { name: 'env', dataDir: 'env' },
    { dataDir: 'file', logLevel: 'warn' },
  );
  assert.deepEqual(merged, { name: 'flag', dataDir: 'env', logLevel: 'warn' });
});

test('the size of a log segment must be a multiple of 8 bytes', () => {
  assert.match(problemsOf({ walSegmentBytes: 65_537 })[0] ?? '', /must be a multiple of 8/);
});

test('setting names are kebab-case', () => {
  assert.equal(settingName('walSegmentBytes'), 'wal-segment-bytes');
});

test('splitAddress returns host and port', () => {
  assert.deepEqual(splitAddress('[::1]:2379'), { host: '::1', port: 2379 });
  assert.deepEqual(splitAddress('a.example:1'), { host: 'a.example', port: 1 });
});

test('the quota defaults to 2 GiB, and is reduced to half of a smaller heap', () => {
  const gibibyte = 2 ** 30;
  assert.equal(resolveConfig({}).quotaBytes, 2 * gibibyte);
  const heapOf = (oldSpace: number): number => oldSpace + 48 * 2 ** 20;
  assert.equal(resolveConfig({}, heapOf(4 * gibibyte)).quotaBytes, 2 * gibibyte);
  assert.equal(resolveConfig({}, heapOf(3 * gibibyte)).quotaBytes, 1.5 * gibibyte);
  const chosen = resolveConfig({ quotaBytes: '1073741824' }, heapOf(3 * gibibyte));
  assert.equal(chosen.quotaBytes, gibibyte);
  const reduced = resolveConfig({ quotaBytes: '2GiB' }, heapOf(3 * gibibyte));
  assert.equal(reduced.quotaBytes, 1.5 * gibibyte);
  assert.match(
    reduced.warnings.join(),
    /^--quota-bytes is 2147483648, but the quota was reduced to 1610612736 .*--max-old-space-size=4096$/,
  );
});

test('the state and the log fit a small heap, unless their sizes are given', () => {
  const mebibyte = 2 ** 20;
  const sizesAt = (heapMebibytes: number, raw: RawConfig = {}): number[] => {
    const config = resolveConfig(raw, heapMebibytes * mebibyte);
    const { quotaBytes, walSegmentBytes, snapshotBytesMin, logBytesKept } = config;
    const sizes = [quotaBytes, walSegmentBytes, snapshotBytesMin, logBytesKept];
    return [...sizes, config.uncommittedBytesMax].map((size) => Math.round(size / mebibyte));
  };
  assert.deepEqual(sizesAt(Number.POSITIVE_INFINITY), [2048, 64, 64, 64, 64]);
  assert.deepEqual(sizesAt(4144), [2048, 64, 64, 64, 64]);
  assert.deepEqual(sizesAt(1072), [512, 32, 16, 32, 32]);
  assert.deepEqual(sizesAt(176), [41, 4, 2, 4, 4]);
  assert.deepEqual(sizesAt(32), [1, 2, 1, 2, 2]);
  const given = { logBytesKept: '64MiB', snapshotBytesMin: '8MiB' };
  assert.deepEqual(sizesAt(176, given), [41, 4, 8, 64, 4]);
});

test('a time can be given in days', () => {
  assert.equal(resolveConfig({ archiveRetentionMs: '30d' }).archiveRetentionMs, 30 * 86_400_000);
});

test('history is kept for an hour by default', () => {
  const { autoCompactionMode, autoCompactionRetentionMs } = resolveConfig({});
  assert.deepEqual([autoCompactionMode, autoCompactionRetentionMs], ['periodic', 3_600_000]);
  assert.equal(resolveConfig({ autoCompactionMode: 'off' }).autoCompactionMode, 'off');
  assert.match(problemsOf({ autoCompactionMode: 'sometimes' }).join(), /periodic, revision, off/);
});

test('a joining member contacts the other members of the initial cluster, or of --join', () => {
  const place = { name: 'd', listen: '127.0.0.1:2385' };
  const grown = `${three},d=127.0.0.1:2386`;
  const asked = ['127.0.0.1:2380', '127.0.0.1:2382', '127.0.0.1:2384'];
  const named = resolveConfig({ ...place, initialCluster: grown, initialClusterState: 'existing' });
  assert.deepEqual(named.join, asked);
  assert.deepEqual(named.warnings, [], 'a running cluster may have four members');
  const joined = resolveConfig({ ...place, join: asked.join(', ') });
  assert.deepEqual([joined.join, joined.initialClusterState], [asked, 'existing']);
  assert.equal(resolveConfig({ ...place, initialCluster: grown }).join, undefined);
});

test('contradictory or empty join settings are refused and explained', () => {
  const cases: readonly (readonly [RawConfig, RegExp])[] = [
    [{ initialClusterState: 'existing' }, /--initial-cluster must list at least one other member/],
    [{ join: '127.0.0.1:1', initialCluster: 'default=127.0.0.1:2380' }, /are mutually exclusive/],
    [{ join: '127.0.0.1:1', initialClusterState: 'new' }, /is for joining a running cluster/],
    [{ join: 'a=127.0.0.1:1' }, /--join must not include member names; use host:port,host:port/],
    [{ join: '' }, /--join must contain at least one host:port/],
    [{ initialClusterState: 'old' }, /must be one of new, existing/],
  ];
  for (const [raw, expected] of cases) assert.throws(() => resolveConfig(raw), expected);
});

test('the label of the console is a name with at most one of five colors', () => {
  assert.equal(resolveConfig({ consoleLabel: 'eu west:red' }).consoleLabel, 'eu west:red');
  assert.throws(
    () => resolveConfig({ consoleLabel: 'eu:pink' }),
    /--console-label must be .* :red, :orange/,
  );
});
