import type { ModuleRule } from '../test/lint/module-rule.ts';

const locks = 'recipes/locks/src';

/** The recipes and what each may import. */
export const modules: readonly ModuleRule[] = [
  // AsyncLocalStorage detects a lock that is acquired again by the code that holds it.
  {
    name: 'recipes/locks: Node alone',
    files: ['recipes/locks/src/tasks/async-context-node.ts'],
    node: ['async_hooks'],
  },
  // The layers of the locks, from the bottom up.
  {
    name: 'locks: queue',
    files: [`${locks}/queue`, `${locks}/errors.ts`, `${locks}/lock-spec.ts`],
    modules: ['client'],
    libraries: ['nanoid'],
  },
  { name: 'locks: permits', files: [`${locks}/permits`], modules: ['client', 'locks: queue'] },
  {
    name: 'locks: tasks',
    files: [`${locks}/tasks`],
    modules: ['client', 'recipes/locks: Node alone'],
    types: ['locks: queue'],
  },
  {
    name: 'locks: holding',
    files: [`${locks}/holding`, `${locks}/lock.ts`],
    modules: ['client', 'locks: queue', 'locks: tasks'],
  },
  {
    name: 'locks: overload',
    files: [`${locks}/overload`],
    modules: ['client', 'locks: queue', 'locks: permits', 'locks: tasks'],
  },
  {
    name: 'locks: running',
    files: [`${locks}/running`],
    modules: ['client', 'locks: queue', 'locks: tasks', 'locks: holding'],
  },
  {
    name: 'locks: waiting',
    files: [`${locks}/waiting`],
    modules: ['client', 'locks: queue', 'locks: tasks', 'locks: holding', 'locks: overload'],
  },
  {
    name: 'recipes/locks',
    files: ['recipes/locks'],
    modules: [
      'client',
      'locks: queue',
      'locks: permits',
      'locks: tasks',
      'locks: holding',
      'locks: overload',
      'locks: running',
      'locks: waiting',
    ],
  },
  {
    name: 'recipes/election',
    files: ['recipes/election'],
    modules: ['client', 'recipes/locks'],
    libraries: ['croner'],
  },
  // A Redis client is handed to it, and known by its shape alone.
  { name: 'recipes/redis', files: ['recipes/redis'], modules: ['client'] },
  {
    name: 'recipes/rendezvous',
    files: ['recipes/rendezvous'],
    modules: ['client'],
    libraries: ['nanoid'],
  },
];
