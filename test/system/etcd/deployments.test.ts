import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { TestAuthority } from '../../support/certificates.ts';
import { freePorts } from '../../support/network/ports.ts';
import {
  lockstep,
  Program,
  type ProgramOptions,
  temporaryDirectory,
} from '../../support/processes/processes.ts';

/** The settings that a common way to run etcd passes to it. */
interface Deployment {
  readonly args?: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
  /** The text of the configuration file `etcd.yml`. */
  readonly file?: string;
  /** Expected warnings, one for each setting without effect. */
  readonly warnings: readonly RegExp[];
}

const certificates = '/etc/kubernetes/pki/etcd';
const pod = 'etcd-0.etcd-headless.default.svc.cluster.local';
const service = 'etcd.default.svc.cluster.local';

const deployments: Readonly<Record<string, Deployment>> = {
  "Debian's unit": {
    variables: {
      DAEMON_ARGS: '',
      ETCD_NAME: 'host1',
      ETCD_DATA_DIR: '/var/lib/etcd/default',
      ETCD_LISTEN_PEER_URLS: 'http://localhost:2380',
      ETCD_LISTEN_CLIENT_URLS: 'http://localhost:2379',
      ETCD_ADVERTISE_CLIENT_URLS: 'http://localhost:2379',
      ETCD_WAL_DIR: '',
      ETCD_DEBUG: 'false',
      ETCD_ENABLE_V2: 'true',
      ETCD_AUTO_TLS: 'F',
    },
    warnings: [/ETCD_ENABLE_V2 has no effect/],
  },
  kubeadm: {
    args: [
      ...['--name=node1', '--feature-gates=InitialCorruptCheck=true', '--client-cert-auth=true'],
      '--listen-client-urls=https://127.0.0.1:2379,https://192.168.1.10:2379',
      '--advertise-client-urls=https://192.168.1.10:2379',
      '--listen-peer-urls=https://192.168.1.10:2380',
      '--initial-advertise-peer-urls=https://192.168.1.10:2380',
      '--initial-cluster=node1=https://192.168.1.10:2380',
      ...['--data-dir=/var/lib/etcd', '--peer-client-cert-auth=true', '--snapshot-count=10000'],
      ...[`--cert-file=${certificates}/server.crt`, `--key-file=${certificates}/server.key`],
      ...[`--peer-cert-file=${certificates}/peer.crt`, `--peer-key-file=${certificates}/peer.key`],
      ...[
        `--trusted-ca-file=${certificates}/ca.crt`,
        `--peer-trusted-ca-file=${certificates}/ca.crt`,
      ],
      ...['--listen-metrics-urls=http://127.0.0.1:2381', '--watch-progress-notify-interval=5s'],
    ],
    warnings: [
      /--snapshot-count has/,
      /--watch-progress-notify-interval has/,
      /--feature-gates has/,
    ],
  },
  "Bitnami's chart": {
    variables: {
      ALLOW_NONE_AUTHENTICATION: 'no',
      BITNAMI_DEBUG: 'false',
      ETCDCTL_API: '3',
      ETCD_ON_K8S: 'yes',
      ETCD_START_FROM_SNAPSHOT: 'no',
      ETCD_DISASTER_RECOVERY: 'no',
      ETCD_ROOT_PASSWORD: 'secret',
      ETCD_AUTH_TOKEN: `jwt,priv-key=${certificates}/server.key,sign-method=ES256,ttl=10m`,
      ETCD_NAME: 'etcd-0',
      ETCD_DATA_DIR: '/bitnami/etcd/data',
      ETCD_LOG_LEVEL: 'info',
      ETCD_ADVERTISE_CLIENT_URLS: `https://${pod}:2379,https://${service}:2379`,
      ETCD_LISTEN_CLIENT_URLS: 'https://0.0.0.0:2379',
      ETCD_INITIAL_ADVERTISE_PEER_URLS: `https://${pod}:2380`,
      ETCD_LISTEN_PEER_URLS: 'https://0.0.0.0:2380',
      ETCD_AUTO_TLS: 'true',
      ETCD_PEER_AUTO_TLS: 'true',
    },
    warnings: [
      /ETCD_ADVERTISE_CLIENT_URLS lists 2 URLs/,
      /peer connections are encrypted but not authenticated/,
      /ETCD_ON_K8S is not/,
      /ETCD_START_FROM_SNAPSHOT is not/,
      /ETCD_DISASTER_RECOVERY is not/,
    ],
  },
  'the compose file of Milvus': {
    args: [
      ...['-advertise-client-urls=http://127.0.0.1:2379', '-listen-client-urls'],
      ...['http://0.0.0.0:2379', '--data-dir', '/etcd'],
    ],
    variables: {
      ETCD_AUTO_COMPACTION_MODE: 'revision',
      ETCD_AUTO_COMPACTION_RETENTION: '1000',
      ETCD_QUOTA_BACKEND_BYTES: '4294967296',
      ETCD_SNAPSHOT_COUNT: '50000',
    },
    warnings: [
      /overwritten and deleted values remain in the archive .* after automatic compaction/,
      /ETCD_SNAPSHOT_COUNT has/,
      /ETCD_QUOTA_BACKEND_BYTES is 4294967296, but the quota was reduced to/,
    ],
  },
  "etcd's example file": {
    args: ['--config-file', 'etcd.yml'],
    file: `
name: 'default'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`,
    warnings: [
      'strict-reconfig-check',
      'log-outputs',
      'snapshot-count',
      'max-snapshots',
      'max-wals',
      'proxy-failure-wait',
      'proxy-refresh-interval',
      'proxy-dial-timeout',
      'proxy-write-timeout',
      'proxy-read-timeout',
      'logger',
      'enable-pprof',
      'discovery-fallback',
    ]
      .map((name) => new RegExp(`${name} in etcd\\.yml`))
      .concat(/overwritten and deleted values remain in the archive/),
  },
};

type Words = (text: string) => string;

/**
 * Returns a function that replaces the ports and addresses of a deployment by free ones of this
 * host.
 */
async function localAddresses(): Promise<Words> {
  const ports = await freePorts(3);
  return (text) =>
    text
      // Replace in a single pass, because a free port may begin with one of these.
      .replace(/:(2379|2380|2381)\b/g, (_, port) => `:${ports[Number(port) - 2379]}`)
      .replaceAll('0.0.0.0', '127.0.0.1')
      .replaceAll('192.168.1.10', '127.0.0.2');
}

describe('the settings of a common deployment of etcd start a member', { concurrency: 2 }, () => {
  for (const [name, { args = [], variables = {}, file, warnings }] of Object.entries(deployments)) {
    test(name, async (t) => {
      const directory = temporaryDirectory();
      const certificate = new TestAuthority(t).issue('node1');
      const pki = join(directory, certificates);
      mkdirSync(pki, { recursive: true });
      copyFileSync(join(dirname(certificate.certFile), 'ca.pem'), join(pki, 'ca.crt'));
      for (const one of ['server', 'peer']) {
        copyFileSync(certificate.certFile, join(pki, `${one}.crt`));
        copyFileSync(certificate.keyFile, join(pki, `${one}.key`));
      }
      const given = (words: Words): [readonly string[], ProgramOptions] => {
        if (file !== undefined) writeFileSync(join(directory, 'etcd.yml'), words(file));
        const inDirectory = (text: string): string =>
          words(text).replace(/(?<=^|=)\/(?=etc|var|bitnami)/, `${directory}/`);
        const changed = Object.entries(variables).map(([key, value]) => [key, inDirectory(value)]);
        const options = { directory, variables: Object.fromEntries(changed) };
        return [['serve', ...args.map(inDirectory)], options];
      };
      const check = async (words: Words): Promise<string> => {
        const [command, options] = given(words);
        const { code, stdout, stderr } = await lockstep([...command, '--check'], options);
        assert.equal(code, 0, stderr);
        return stdout;
      };
      const files = readdirSync(directory, { recursive: true });
      assert.match(
        await check((text) => text),
        /^The settings are valid.*\n {2}start a new cluster/,
      );
      const unchanged = new Set([...files, 'etcd.yml']);
      assert.deepEqual(
        new Set([...readdirSync(directory, { recursive: true }), 'etcd.yml']),
        unchanged,
      );

      const words = await localAddresses();
      const program = new Program(...given(words));
      t.after(() => program.kill('SIGKILL'));
      await program.serving;
      const lines = program.stderr.split('\n').filter((line) => line !== '');
      assert.equal(lines.length, warnings.length, program.stderr);
      for (const warning of warnings) assert.match(program.stderr, warning);
      assert.match(await check(words), /\n {2}resume from the data in /);
    });
  }
});
