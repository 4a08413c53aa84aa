import type { ModuleRule } from '../test/lint/module-rule.ts';

/** The recipes and what each may import. */
export const modules: readonly ModuleRule[] = [
  // AsyncLocalStorage detects a lock that is acquired again by the code that holds it.
  {
    name: 'recipes/locks: Node alone',
    files: ['recipes/locks/src/tasks/async-context-node.ts'],
    node: ['async_hooks'],
  },
  {
    name: 'recipes/locks',
    files: ['recipes/locks'],
    modules: ['client', 'recipes/locks: Node alone'],
    libraries: ['nanoid'],
  },
  {
    name: 'recipes/election',
    files: ['recipes/election'],
    modules: ['client', 'recipes/locks'],
    libraries: ['croner'],
  },
  // A Redis client is handed to it, and known by its shape alone.
  { name: 'recipes/redis', files: ['recipes/redis'], modules: ['client', 'recipes/locks'] },
  {
    name: 'recipes/rendezvous',
    files: ['recipes/rendezvous'],
    modules: ['client'],
    libraries: ['nanoid'],
  },
];
