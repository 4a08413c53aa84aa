import type { ModuleRule } from '../test/lint/module-rule.ts';

/**
 * The modules of this package and their allowed imports. A file belongs to the first module that
 * lists it.
 */
export const modules: readonly ModuleRule[] = [
  {
    name: 'console',
    files: ['console/src'],
    modules: [
      'client',
      'protocol',
      'editing',
      'recipes/config',
      'recipes/locks',
      'locks: queue',
      'recipes/election',
      'recipes/reboot-coordinator',
      'reboot: policy',
      'reboot: description',
      'reboot: feed',
    ],
    libraries: [
      '@codemirror/commands',
      '@codemirror/lang-json',
      '@codemirror/language',
      '@codemirror/lint',
      '@codemirror/state',
      '@codemirror/view',
      '@lezer/highlight',
      'diff',
      'lit-html',
      'lit-html/directives/keyed.js',
      'lit-html/directives/live.js',
      'lit-html/directives/guard.js',
      'lit-html/directives/repeat.js',
    ],
  },
  {
    name: 'console: its build',
    files: ['console/build.js', 'console/direct-imports.js'],
    libraries: ['esbuild'],
    node: ['fs', 'fs/promises', 'path', 'url'],
  },
];
