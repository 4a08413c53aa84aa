import type { ModuleRule } from '../test/lint/module-rule.ts';

/**
 * The modules of this package and what each may import. A file belongs to the first module that
 * lists it.
 */
export const modules: readonly ModuleRule[] = [
  {
    name: 'cli',
    files: ['cli/src', 'cli/bin'],
    modules: [
      'base',
      'client: shared on Node',
      'client',
      'protocol',
      'start',
      'config',
      'backup',
      'recipes/config',
      'recipes/locks',
      'locks: queue',
      'recipes/election',
      'etcd',
      'recipes/reboot-coordinator',
      'reboot: policy',
      'reboot: description',
      'reboot: Node alone',
      'io',
      'editing',
    ],
    libraries: ['commander', 'picocolors', 'cli-table3', 'p-retry'],
    node: ['*'],
  },
];
