import type { ModuleRule } from '../../test/lint/module-rule.ts';

/**
 * The modules of this package and their allowed imports. A file belongs to the first module that
 * lists it.
 */
export const modules: readonly ModuleRule[] = [
  // Imports only public entry points, as applications do.
  {
    name: 'demo',
    files: ['examples/fleet-demo'],
    modules: [
      'client',
      'recipes/election',
      'recipes/config',
      'recipes/locks',
      'recipes/reboot-coordinator',
      'reboot: Node entry points',
    ],
    node: ['*'],
  },
];
