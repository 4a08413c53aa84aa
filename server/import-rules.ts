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
const protobuf = ['', '/codegenv2', '/reflect', '/wkt'].map((path) => `@bufbuild/protobuf${path}`);

/** A part of the state machine, which knows no other part. */
function part(name: string): ModuleRule {
  return {
    name: `core/${name}`,
    files: [`${core}/${name}`],
    modules: ['core/base', 'core/model'],
    types: ['protocol'],
  };
}

/** What every API may use: the service, and never the member behind it. */
const belowApis = ['base', 'protocol', 'core/model', 'shared', 'service', 'io', 'api'];

/**
 * The folders of this package and what each may import. A file belongs to the first that lists it.
 */
export const modules: readonly ModuleRule[] = [
  {
    name: 'core/base',
    files: [`${core}/base`],
    types: ['protocol'],
    libraries: ['sorted-btree'],
    node: ['buffer'],
  },
  { name: 'core/raft', files: [`${core}/raft`], modules: ['core/base'] },
  part('mvcc'),
  part('lease'),
  part('watch'),
  part('auth'),
  // The store's data: keys, requests, watches, users.
  {
    name: 'core/model',
    files: [
      'model.ts',
      'key-spans.ts',
      'schema-keys.ts',
      'queue-position.ts',
      'usage-model.ts',
      'messages',
    ].map((name) => `${core}/${name}`),
    modules: ['core/base'],
    types: ['protocol'],
  },
  { name: 'core', files: [core], modules: wholeCore, types: ['protocol'] },
  { name: 'storage', files: ['server/src/storage'], modules: [...wholeCore, 'shared'] },
  {
    name: 'member',
    files: ['server/src/member'],
    modules: [...wholeCore, 'base', 'protocol', 'shared', 'storage', 'etcd'],
  },
  {
    name: 'io',
    files: ['server/src/io'],
    modules: ['base', 'core/base', 'shared'],
    libraries: ['bcryptjs', 'jose'],
    node: ['*'],
  },
  // The only part of the service that uses Node.
  {
    name: 'schema thread',
    files: ['schema-thread.ts', 'cpu-budget.ts'].map(
      (name) => `server/src/service/schemas/${name}`,
    ),
    modules: ['protocol', 'editing', 'service', 'io'],
    node: ['*'],
  },
  {
    name: 'service',
    files: ['server/src/service'],
    modules: ['base', 'protocol', 'editing', 'core/model', 'shared', 'schema thread'],
  },
  {
    name: 'api/json',
    files: ['server/src/api/json'],
    modules: belowApis,
    libraries: ['ws'],
    nodeTypes: ['http', 'stream'],
  },
  {
    name: 'api/etcd',
    files: ['server/src/api/etcd'],
    modules: [...belowApis, 'etcd'],
    libraries: [...protobuf, 'ws'],
    node: ['crypto', 'http'],
    nodeTypes: ['net', 'stream'],
  },
  // Creates the responses with the files of the console page, but does not read or send them.
  { name: 'api/console', files: ['server/src/api/console'], modules: ['api'] },
  // Opens the client port and passes each connection to its API.
  {
    name: 'api/connections',
    files: ['server/src/api/connections'],
    modules: [...belowApis, 'etcd', 'api/json', 'api/etcd', 'api/console'],
    node: ['http', 'https', 'net', 'tls', 'v8'],
    nodeTypes: ['stream'],
  },
  // What the APIs share, and the format of metrics.
  {
    name: 'api',
    files: ['server/src/api/*', 'server/src/api/metrics'],
    modules: ['base', 'protocol'],
    types: ['shared', 'service'],
    libraries: ['ws'],
    nodeTypes: ['http', 'stream'],
  },
  {
    name: 'etcd',
    files: ['server/src/etcd'],
    modules: [...wholeCore, 'base', 'protocol', 'storage', 'io'],
    types: ['shared'],
    libraries: [...protobuf, 'p-retry'],
    node: ['crypto', 'events', 'net', 'stream', 'tls', 'v8'],
  },
  {
    name: 'config',
    files: ['server/src/config'],
    modules: ['base', 'protocol', 'editing'],
    libraries: ['zod', 'yaml'],
  },
  {
    name: 'backup',
    files: ['server/src/backup'],
    modules: [...wholeCore, 'base', 'protocol', 'member', 'storage', 'io', 'etcd'],
    types: ['shared'],
    node: ['*'],
    libraries: ['ws'],
  },
  {
    name: 'gateway',
    files: ['server/src/gateway'],
    modules: [
      ...['base', 'protocol', 'store identity', 'core/model', 'core/watch'],
      ...['shared', 'service', 'etcd', 'io'],
    ],
    libraries: [...protobuf, 'p-retry', 'ws'],
    node: ['crypto', 'http', 'http2', 'https'],
    nodeTypes: ['tls'],
  },
  // Converts the configuration to the options of a member, also for simulated members.
  {
    name: 'member options',
    files: ['server/src/start/member-options.ts'],
    modules: ['protocol', 'config', 'member'],
    types: ['shared'],
  },
  {
    name: 'start',
    files: ['server/src/start', 'server/src/main.ts', 'server/src/internal.ts'],
    modules: [
      ...['base', 'protocol', 'core/base', 'shared', 'config', 'storage', 'io', 'member'],
      ...['member options', 'backup', 'gateway', 'service', 'schema thread', 'api/connections'],
    ],
    types: ['api/console', ...wholeCore],
    libraries: ['pino', 'p-retry'],
    node: ['*'],
  },
  // The interfaces between the folders, such as `Store` and the ports.
  {
    name: 'shared',
    files: ['server/src/*', 'server/src/metrics'],
    modules: ['base', 'protocol', 'core/model'],
    types: ['core/base', 'etcd'],
    libraries: ['@bufbuild/protobuf'],
  },
  // The production member and API with a simulated disk, clock and network, so without `io`.
  {
    name: 'server/testing',
    files: ['server/testing'],
    modules: [
      ...['client', 'protocol', 'core/base', 'shared', 'config', 'storage', 'member'],
      ...['core', 'core/raft', 'member options', 'service', 'api/json'],
    ],
    types: wholeCore,
  },
];
