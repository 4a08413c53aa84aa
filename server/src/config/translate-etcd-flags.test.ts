import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ConfigError } from './config.ts';
import {
  etcdFlagsWithFixedValue,
  etcdFlagWords,
  etcdIdleFlags,
  etcdRefusedFlags,
  etcdSettingFlags,
  etcdSharedFlags,
} from './etcd-flags.ts';
import { readEtcd } from './etcd-settings.ts';

/** Returns the settings, warnings or problem that a flag causes, on one line. */
function outcome(name: string, value: string, others: Record<string, string> = {}): string {
  try {
    const { raw, warnings } = readEtcd({ ...others, [name]: value });
    return JSON.stringify(raw) + warnings.map((warning) => ` warns: ${warning}`).join('');
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return `refused: ${error.problems.join('; ')}`;
  }
}

const golden: readonly (readonly [name: string, value: string, outcome: string])[] = [
  [
    'listen-client-urls',
    'http://127.0.0.1:2379',
    '{"listen":"http://127.0.0.1:2379","alsoListen":[]}',
  ],
  ['listen-client-urls', 'http://[::1]:2379/', '{"listen":"http://[::1]:2379/","alsoListen":[]}'],
  [
    'listen-client-urls',
    'http://127.0.0.1:2379,http://10.0.0.5:2379',
    '{"listen":"http://127.0.0.1:2379","alsoListen":["http://10.0.0.5:2379"]}',
  ],
  [
    'listen-client-urls',
    'https://127.0.0.1:2379',
    '{"listen":"https://127.0.0.1:2379","alsoListen":[]}',
  ],
  [
    'listen-client-urls',
    'https://10.0.0.5:2379,http://127.0.0.1:2379',
    '{"listen":"https://10.0.0.5:2379","alsoListen":["http://127.0.0.1:2379"]}',
  ],
  [
    'listen-client-urls',
    'http://127.0.0.1:2379,10.0.0.5:2379',
    'refused: --listen-client-urls is "10.0.0.5:2379", which is not a URL; use http://10.0.0.5:2379',
  ],
  [
    'listen-peer-urls',
    'http://10.0.0.5:2380,http://127.0.0.1:2380',
    '{"peerListen":"http://10.0.0.5:2380"} warns: --listen-peer-urls lists 2 URLs, but only one is supported; using http://10.0.0.5:2380 and ignoring http://127.0.0.1:2380',
  ],
  [
    'listen-client-urls',
    'unix://a:1',
    'refused: --listen-client-urls is unix://a:1; a URL must be in the form http://host:port or https://host:port',
  ],
  [
    'listen-client-urls',
    '127.0.0.1:2379',
    'refused: --listen-client-urls is "127.0.0.1:2379", which is not a URL; use http://127.0.0.1:2379',
  ],
  [
    'listen-client-urls',
    'http://127.0.0.1',
    'refused: --listen-client-urls is http://127.0.0.1, which has no port; use http://127.0.0.1:2379',
  ],
  [
    'listen-client-urls',
    'http://127.0.0.1:2379/etcd',
    'refused: --listen-client-urls is http://127.0.0.1:2379/etcd, which includes a path; use http://127.0.0.1:2379',
  ],
  [
    'listen-metrics-urls',
    'http://127.0.0.1:2381,http://10.0.0.5:2381',
    '{"metricsListen":["http://127.0.0.1:2381","http://10.0.0.5:2381"]}',
  ],
  [
    'listen-metrics-urls',
    '127.0.0.1:2381',
    'refused: --listen-metrics-urls is "127.0.0.1:2381", which is not a URL; use http://127.0.0.1:2381',
  ],
  [
    'advertise-client-urls',
    '"http://a.example:2379"',
    'refused: --advertise-client-urls is "http://a.example:2379", including the quotation marks; remove them',
  ],
  ['advertise-client-urls', 'http://a.example:2379', '{"advertise":"http://a.example:2379"}'],
  ['listen-peer-urls', 'http://127.0.0.1:2380', '{"peerListen":"http://127.0.0.1:2380"}'],
  ['initial-advertise-peer-urls', 'http://a:2380', '{"peerAdvertise":"http://a:2380"}'],
  ['heartbeat-interval', '50', '{"heartbeatMs":"50"}'],
  ['election-timeout', '2000', '{"electionMs":"2000"}'],
  ['quota-backend-bytes', '0', '{}'],
  ['quota-backend-bytes', '8589934592', '{"quotaBytes":"8589934592"}'],
  [
    'quota-backend-bytes',
    '-1',
    '{} warns: --quota-backend-bytes is -1, but the quota cannot be disabled; using the default quota',
  ],
  ['auto-compaction-retention', '0', '{"autoCompactionRetentionMs":0}'],
  ['auto-compaction-retention', '1', '{"autoCompactionRetentionMs":3600000}'],
  ['auto-compaction-retention', '1h30m', '{"autoCompactionRetentionMs":5400000}'],
  [
    'auto-compaction-retention',
    'soon',
    'refused: --auto-compaction-retention is "soon"; use a duration such as 30m or 1h30m, or a number of hours',
  ],
  ['snapshot-catchup-entries', '100', '{"logEntriesKept":"100"}'],
  ['experimental-snapshot-catchup-entries', '100', '{"logEntriesKept":"100"}'],
  ['corrupt-check-time', '4h', '{"hashCheckMs":14400000}'],
  [
    'experimental-corrupt-check-time',
    '0s',
    '{} warns: --experimental-corrupt-check-time has no effect: members always compare their state periodically (see --hash-check-ms)',
  ],
  [
    'corrupt-check-time',
    'never',
    'refused: --corrupt-check-time is "never"; use a duration such as 4h',
  ],
  ['cors', 'https://a.example', '{"allowOrigins":"https://a.example"}'],
  ['host-whitelist', 'a.example,b.example', '{"hostWhitelist":"a.example,b.example"}'],
  ['name', 'a', '{"name":"a"}'],
  ['data-dir', '/var/lib/a', '{"dataDir":"/var/lib/a"}'],
  ['initial-cluster', 'a=http://a:2380', '{"initialCluster":"a=http://a:2380"}'],
  [
    'initial-cluster',
    'a=http://127.0.0.1:2380,a=http://10.0.0.1:2380,b=http://10.0.0.2:2380',
    '{"initialCluster":"a=http://10.0.0.1:2380,b=http://10.0.0.2:2380"} warns: --initial-cluster lists multiple URLs for the same member, but only one is supported; ignoring a=http://127.0.0.1:2380',
  ],
  [
    'initial-cluster',
    'a=10.0.0.1:1,a=10.0.0.2:1',
    '{"initialCluster":"a=10.0.0.1:1,a=10.0.0.2:1"}',
  ],
  ['initial-cluster-token', 't', '{"initialClusterToken":"t"}'],
  ['initial-cluster-state', 'existing', '{"initialClusterState":"existing"}'],
  ['auto-compaction-mode', 'periodic', '{"autoCompactionMode":"periodic"}'],
  ['log-level', 'debug', '{"logLevel":"debug"}'],
  ['log-level', 'dpanic', '{"logLevel":"fatal"}'],
  ['max-txn-ops', '1024', '{"maxTxnOps":"1024"}'],
  ['max-request-bytes', '10485760', '{"maxRequestBytes":"10485760"}'],
  ['strict-reconfig-check', 'true', '{}'],
  [
    'strict-reconfig-check',
    'false',
    '{} warns: --strict-reconfig-check has no effect: membership changes that would break quorum are always rejected',
  ],
  ['pre-vote', 'true', '{}'],
  [
    'unsafe-no-fsync',
    'true',
    '{} warns: --unsafe-no-fsync has no effect: every write is synced to disk before it is acknowledged',
  ],
  ['enable-v2', 'false', '{}'],
  ['enable-v2', 'true', '{} warns: --enable-v2 has no effect: only the v3 API is supported'],
  ...['true', 'True', 't', '1', 'yes'].map((yes) => ['pre-vote', yes, '{}'] as const),
  ...['false', 'FALSE', 'F', '0', 'no'].map((no) => ['enable-v2', no, '{}'] as const),
  ['enable-v2', 'maybe', 'refused: --enable-v2 is "maybe"; use true or false'],
  ['debug', 'true', '{"logLevel":"debug"}'],
  ['debug', 'false', '{}'],
  ['proxy', 'off', '{}'],
  [
    'proxy',
    'on',
    'refused: --proxy is on, but there is no proxy mode; configure clients with the endpoints of all members instead',
  ],
  [
    'log-outputs',
    '/var/log/a.log',
    '{} warns: --log-outputs is /var/log/a.log, but logs are always written to standard output; redirect that instead',
  ],
  [
    'snapshot-count',
    '10000',
    '{} warns: --snapshot-count has no effect: snapshots depend on the size of the log, see --snapshot-bytes-min',
  ],
  [
    'force-new-cluster',
    'true',
    'refused: --force-new-cluster is not supported: it would recover the member again at each start: run "lockstep member recover" once',
  ],
  ['force-new-cluster', 'false', '{}'],
  ['enable-pprof', 'False', '{}'],
  ['cert-file', 'a.pem', '{"certFile":"a.pem"}'],
  ['peer-cert-allowed-cn', 'a', '{"peerCertAllowedCn":"a"}'],
  ['auth-token', 'simple', '{"authToken":"simple"}'],
];

describe('an etcd flag', () => {
  for (const [name, value, expected] of golden) {
    test(`--${name} ${value}`, () => assert.equal(outcome(name, value), expected));
  }

  test('a retention is a time or a number of revisions, depending on the mode', () => {
    const mode = { 'auto-compaction-mode': 'revision' };
    const raw = '{"autoCompactionMode":"revision","autoCompactionRevisions":"1000"}';
    assert.equal(outcome('auto-compaction-retention', '1000', mode), raw);
  });

  test('a flag without effect warns why, and a refused flag names an alternative', () => {
    for (const [name, why] of Object.entries(etcdIdleFlags)) {
      assert.equal(outcome(name, '1'), `{} warns: --${name} has no effect: ${why}`);
    }
    for (const [name, why] of Object.entries(etcdRefusedFlags)) {
      assert.equal(outcome(name, 'x'), `refused: --${name} is not supported: ${why}`);
    }
  });

  test('is in exactly one group of etcd-flags.ts', () => {
    const names = [
      ...etcdSettingFlags,
      ...etcdSharedFlags,
      ...etcdFlagsWithFixedValue,
      ...Object.keys(etcdIdleFlags),
      ...Object.keys(etcdRefusedFlags),
    ];
    assert.deepEqual([...new Set(names)].toSorted(), names.toSorted());
    const words = etcdFlagWords();
    assert.ok(words.includes('--pre-vote [true|false]') && words.includes('--cors <value>'));
  });
});
