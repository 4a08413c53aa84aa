import type { ModuleRule } from '../test/lint/module-rule.ts';

/** The modules of this package and their allowed imports. A file belongs to the first module that lists it. */
export const modules: readonly ModuleRule[] = [
  { name: 'protocol', files: ['client/protocol'] },
  {
    name: 'base',
    files: ['client/src/base', 'client/src/clock.ts', 'client/src/transient-map.ts'],
    modules: ['protocol'],
  },
  {
    name: 'process group',
    files: ['client/src/process-group-node.ts', 'client/src/process-table-node.ts'],
    modules: ['base'],
    node: ['child_process', 'fs/promises'],
  },
  {
    name: 'guardian',
    files: ['client/src/guardian'],
    modules: ['base', 'process group', 'client'],
    node: ['child_process', 'fs', 'stream/consumers', 'timers/promises', 'url'],
  },
  {
    name: 'client: shared on Node',
    files: ['client/src/internal-node.ts'],
    modules: ['process group', 'guardian', 'client: Node alone'],
  },
  // Of the client itself, only these files may import Node modules or `ws`, because the rest also runs in browsers.
  {
    name: 'client: Node alone',
    files: [
      'client/src/connection/debug-log-node.ts',
      'client/src/connection/error-copies-node.ts',
      'client/src/connection/frames-node.ts',
      'client/src/connection/frozen-member-node.ts',
      'client/src/connection/http-get-node.ts',
      'client/src/connection/platform-node.ts',
      'client/src/connection/proxy-node.ts',
      'client/src/connection/shared-node.ts',
      'client/src/connection/srv-node.ts',
      'client/src/connection/trace-node.ts',
      'client/src/connection/transport-node.ts',
      'client/src/client-options-node.ts',
      'client/src/session/keep-alive-worker-node.ts',
      'client/src/session/keep-alive-thread.ts',
      'client/src/stop/npm-and-pm2-node.ts',
      'client/src/stop/signals-node.ts',
    ],
    modules: ['base', 'protocol', 'client', 'guardian'],
    libraries: ['ws'],
    node: [
      'buffer',
      'crypto',
      'diagnostics_channel',
      'dns',
      'dns/promises',
      'events',
      'fs',
      'http',
      'https',
      'net',
      'os',
      'timers/promises',
      'tls',
      'util',
      'worker_threads',
    ],
  },
  {
    name: 'client',
    files: ['client/src'],
    modules: ['base', 'protocol', 'client: Node alone'],
  },
];
