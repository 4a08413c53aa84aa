import type { ModuleRule } from '../test/lint/module-rule.ts';

const core = 'server/src/core';
const wholeCore = [
  'core/base',
  'core/model',
  'core/raft',
  'core/mvcc',
  'core/lease',
  'core/watch',
  'core/auth',
  'core',
];

/** The modules of this package and what each may import. A file belongs to the first module that lists it. */
export const modules: readonly ModuleRule[] = [
  { name: 'core/base', files: [`${core}/base`], types: ['protocol'] },
  // The store's data: keys, requests, watches, users.
  {
    name: 'core/model',
    files: [
      `${core}/model.ts`,
      `${core}/key-spans.ts`,
      `${core}/schema-keys.ts`,
      `${core}/standing.ts`,
      `${core}/messages`,
    ],
    modules: ['core/base'],
    types: ['protocol'],
  },
  { name: 'core/raft', files: [`${core}/raft`], modules: ['core/base'] },
  {
    name: 'core/mvcc',
    files: [`${core}/mvcc`],
    modules: ['core/base', 'core/model'],
    types: ['protocol'],
    libraries: ['sorted-btree'],
  },
  {
    name: 'core/lease',
    files: [`${core}/lease`],
    modules: ['core/base', 'core/model'],
    types: ['protocol'],
    libraries: ['sorted-btree'],
  },
  {
    name: 'core/watch',
    files: [`${core}/watch`],
    modules: ['core/base', 'core/model'],
    types: ['protocol'],
  },
  {
    name: 'core/auth',
    files: [`${core}/auth`],
    modules: ['core/base', 'core/model'],
    types: ['protocol'],
  },
  {
    name: 'core',
    files: [`${core}/*`, `${core}/commands`, `${core}/cluster`],
    modules: wholeCore,
    types: ['protocol'],
  },
  // Histograms and the types of metrics.
  { name: 'metrics', files: ['server/src/metrics'] },
  { name: 'ports', files: ['server/src/ports.ts'], types: ['protocol', 'core/base', 'store'] },
  {
    name: 'store',
    files: ['server/src/store.ts'],
    modules: ['core/model'],
    types: ['protocol', 'metrics'],
  },
  // The rows from which the handlers of most administrative methods follow.
  {
    name: 'plain methods',
    files: ['server/src/plain-methods.ts'],
    types: ['protocol', 'store', 'etcd wire'],
    libraries: ['@bufbuild/protobuf'],
  },
  {
    name: 'storage',
    files: ['server/src/storage'],
    modules: [...wholeCore, 'ports', 'store', 'metrics'],
  },
  {
    name: 'member',
    files: ['server/src/member'],
    // The protocol's errors are part of the Store interface.
    modules: [...wholeCore, 'ports', 'store', 'storage', 'protocol', 'metrics', 'etcd file'],
  },
  // The names in certificates and the reasons of failed handshakes, for the client port and the peer port.
  {
    name: 'tls',
    files: ['certificate-names', 'handshake-failure', 'revocation-list'].map(
      (name) => `server/src/io/tls/${name}.ts`,
    ),
    node: ['net', 'tls'],
    nodeTypes: ['crypto', 'stream'],
  },
  // Listens on all addresses of a host name, for the client port and the peer port.
  {
    name: 'listen',
    files: ['server/src/io/listen-on-all.ts'],
    node: ['dns/promises', 'net'],
  },
  // The output of long-running commands, also of those without a member.
  {
    name: 'process output',
    files: ['server/src/io/process-output.ts'],
    node: ['*'],
  },
  { name: 'growing bytes', files: ['server/src/io/growing-bytes.ts'] },
  {
    name: 'system clock',
    files: ['server/src/io/system-clock.ts'],
    modules: ['metrics'],
    types: ['ports'],
  },
  {
    name: 'io',
    files: ['server/src/io'],
    modules: ['base', 'ports', 'core/base', 'metrics', 'tls', 'process output', 'listen'],
    types: ['system clock'],
    libraries: ['bcryptjs'],
    node: ['*'],
  },
  {
    name: 'schema thread',
    files: [
      'server/src/service/schemas/schema-thread.ts',
      'server/src/service/schemas/judge.ts',
      'server/src/internal.ts',
    ],
    modules: ['service', 'io', 'protocol', 'editing', 'backup'],
    node: ['*'],
  },
  {
    name: 'service',
    files: ['server/src/service'],
    modules: ['store', 'core/model', 'protocol', 'metrics', 'editing', 'schema thread'],
    types: ['ports'],
  },
  // Message parts and the limit of unread responses, for all APIs.
  {
    name: 'api/bytes',
    files: [
      'server/src/api/byte-budget.ts',
      'server/src/api/unread-bytes.ts',
      'server/src/api/received-bytes.ts',
      'server/src/api/revision-parts.ts',
      'server/src/api/heartbeats.ts',
    ],
  },
  { name: 'api/headers', files: ['server/src/api/http-headers.ts'], nodeTypes: ['http'] },
  // Limits the incomplete messages of WebSockets, for the JSON API and etcd's gateway.
  {
    name: 'api/websockets',
    files: ['server/src/api/incomplete-messages.ts'],
    modules: ['api/bytes', 'protocol'],
    libraries: ['ws'],
    nodeTypes: ['stream'],
  },
  // The protocol's methods over WebSockets and HTTP.
  {
    name: 'api/json',
    files: ['server/src/api/json'],
    modules: [
      'base',
      'growing bytes',
      'api/bytes',
      'api/headers',
      'api/websockets',
      'core/model',
      'service',
      'store',
      'plain methods',
      'protocol',
    ],
    libraries: ['ws'],
    nodeTypes: ['http', 'stream'],
  },
  // etcd's messages and the framing of gRPC, for servers and clients.
  {
    name: 'etcd wire',
    files: ['server/src/etcd/gen', 'server/src/etcd/messages'],
    modules: ['growing bytes', 'core/model'],
    types: ['protocol'],
    libraries: ['@bufbuild/protobuf', '@bufbuild/protobuf/codegenv2', '@bufbuild/protobuf/wkt'],
  },
  // An HTTP/2 server, independent of the APIs. Clients use its frames and headers.
  {
    name: 'http2',
    files: ['server/src/etcd/http2'],
    modules: ['growing bytes'],
    node: ['stream'],
    nodeTypes: ['net'],
  },
  // etcd's JSON gateway over HTTP and WebSockets. It runs the methods of `api/etcd`.
  {
    name: 'api/etcd as JSON',
    files: ['server/src/api/etcd/json'],
    modules: [
      'base',
      'growing bytes',
      'api/bytes',
      'api/headers',
      'api/websockets',
      'api/etcd',
      'etcd wire',
      'service',
      'protocol',
    ],
    libraries: ['@bufbuild/protobuf', '@bufbuild/protobuf/reflect', 'ws'],
    node: ['http'],
    nodeTypes: ['stream'],
  },
  // gRPC over HTTP/2, and etcd's services, which convert calls to requests of the store.
  {
    name: 'api/etcd',
    files: ['server/src/api/etcd'],
    modules: [
      'base',
      'growing bytes',
      'api/bytes',
      'api/headers',
      'http2',
      'etcd wire',
      'core/model',
      'service',
      'plain methods',
      'protocol',
      'metrics',
    ],
    types: ['store'],
    libraries: ['@bufbuild/protobuf', '@bufbuild/protobuf/codegenv2', '@bufbuild/protobuf/wkt'],
    node: ['crypto'],
    nodeTypes: ['net', 'stream'],
  },
  // Formats the metrics.
  {
    name: 'api/metrics',
    files: ['server/src/api/metrics'],
    types: ['metrics', 'service'],
  },
  // Creates the responses with the files of the console page, but does not read or send them.
  { name: 'api/console', files: ['server/src/api/console'], modules: ['api/headers'] },
  // Opens the client port and passes each connection to its API.
  {
    name: 'api',
    files: ['server/src/api/connections'],
    modules: [
      'api/json',
      'http2',
      'api/etcd',
      'api/etcd as JSON',
      'api/metrics',
      'api/console',
      'api/bytes',
      'service',
      'protocol',
      'tls',
      'listen',
    ],
    types: ['metrics'],
    node: ['http', 'https', 'net', 'tls', 'v8'],
    nodeTypes: ['stream'],
  },
  {
    name: 'config',
    files: ['server/src/config'],
    modules: ['base', 'protocol'],
    libraries: ['zod', 'yaml'],
  },
  // The database file of an etcd, which its snapshot tools read and write.
  {
    name: 'etcd file',
    files: ['server/src/etcd/file'],
    modules: [...wholeCore, 'storage', 'etcd wire'],
    types: ['protocol'],
    libraries: ['@bufbuild/protobuf'],
    node: ['crypto'],
  },
  // Backups, and new clusters from them. Works on the files of stopped members.
  {
    name: 'backup',
    files: ['server/src/backup'],
    modules: [
      'base',
      'protocol',
      'member',
      'storage',
      'io',
      'core/base',
      'core/model',
      'core/raft',
      'core',
      'etcd file',
    ],
    types: ['ports'],
    node: ['*'],
  },
  // A client for etcd's API, which members also serve.
  {
    name: 'etcd client',
    files: ['server/src/etcd/client'],
    modules: ['http2', 'etcd wire', 'system clock'],
    types: ['ports'],
    libraries: ['@bufbuild/protobuf'],
    node: ['net', 'tls', 'v8'],
    nodeTypes: ['stream'],
  },
  // Copies the keys of one cluster to another over etcd's API.
  {
    name: 'migration',
    files: ['server/src/etcd/migration'],
    modules: ['base', 'etcd client', 'etcd wire', 'protocol'],
    types: ['core/model'],
    libraries: ['@bufbuild/protobuf', 'p-retry'],
    node: ['crypto', 'events'],
  },
  // A store over etcd's API of another cluster, for gateways.
  {
    name: 'gateway',
    files: ['server/src/gateway'],
    modules: [
      'base',
      'store',
      'core/model',
      'core/watch',
      'etcd client',
      'etcd wire',
      'protocol',
      'metrics',
      'service',
      'plain methods',
      'system clock',
    ],
    types: ['ports'],
    libraries: ['@bufbuild/protobuf', 'p-retry', 'ws'],
    node: ['crypto', 'http', 'http2', 'https'],
    nodeTypes: ['tls'],
  },
  { name: 'version', files: ['server/src/version.ts'] },
  // Converts the configuration to the options of a member, also for simulated members.
  {
    name: 'wiring',
    files: ['server/src/start/member-options.ts'],
    modules: ['config', 'member', 'protocol'],
    types: ['ports'],
  },
  {
    name: 'main',
    files: ['server/src/main.ts', 'server/src/start'],
    modules: [
      'base',
      'tls',
      'config',
      'version',
      'backup',
      'wiring',
      'member',
      'gateway',
      'storage',
      'io',
      'listen',
      'system clock',
      'process output',
      'schema thread',
      'service',
      'api',
      'ports',
      'store',
      'core/base',
      'protocol',
    ],
    types: ['api/console', 'metrics', ...wholeCore],
    libraries: ['pino', 'p-retry'],
    node: ['*'],
  },
  // A cluster for tests: the production member and API with a simulated disk, clock and network, so without `io`.
  {
    name: 'server/testing',
    files: ['server/testing'],
    modules: [
      'config',
      'version',
      'wiring',
      'member',
      'storage',
      'ports',
      'store',
      'service',
      'api/json',
      'core/base',
      'client',
      'protocol',
    ],
    types: wholeCore,
  },
];
