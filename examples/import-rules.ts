import type { ModuleRule } from '../test/lint/module-rule.ts';

/**
 * The modules of this package and their allowed imports. A file belongs to the first module that
 * lists it.
 */
export const modules: readonly ModuleRule[] = [
  // Import only public entry points, as applications do.
  {
    name: 'examples',
    files: ['examples'],
    modules: [
      'client',
      'recipes/locks',
      'recipes/election',
      'recipes/redis',
      'recipes/reboot-coordinator',
      'reboot: Node entry points',
    ],
    libraries: [
      '@nestjs/common',
      '@nestjs/core',
      '@opentelemetry/api',
      '@opentelemetry/context-async-hooks',
      '@opentelemetry/sdk-metrics',
      '@opentelemetry/sdk-trace',
      'ioredis',
      'ioredis-mock',
      'zod',
    ],
    node: ['*'],
  },
];
