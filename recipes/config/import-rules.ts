import type { ModuleRule } from '../../test/lint/module-rule.ts';

const live = 'recipes/config/src/live-document';

/**
 * The modules of this package and their allowed imports. A file belongs to the first module that
 * lists it.
 */
export const modules: readonly ModuleRule[] = [
  {
    name: 'config: documents',
    files: ['recipes/config/src/documents'],
    modules: ['client', 'protocol'],
  },
  // Browsers never load these files; see `imports` in package.json.
  {
    name: 'config: cache file',
    files: [`${live}/cache-file-node.ts`, `${live}/cache-file-writer-node.ts`],
    modules: [
      'client',
      'client: shared on Node',
      'protocol',
      'config: documents',
      'recipes/config',
    ],
    node: ['crypto', 'fs', 'fs/promises', 'path', 'timers'],
  },
  {
    name: 'recipes/config',
    files: ['recipes/config/src'],
    modules: ['client', 'protocol', 'config: documents', 'config: cache file'],
  },
  {
    name: 'editing',
    files: ['recipes/config/editing/src'],
    modules: ['client', 'protocol', 'recipes/config'],
    libraries: [
      '@exodus/bytes/encoding-lite.js',
      'jsonc-parser',
      'yaml',
      'ajv',
      'ajv/dist/2019.js',
      'ajv/dist/2020.js',
      'ajv-formats',
    ],
  },
];
