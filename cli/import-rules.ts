import type { ModuleRule } from '../test/lint/module-rule.ts';

/** The folders in `cli/src`, lowest layer first. A folder may import only from lower layers. */
const layers: readonly (readonly string[])[] = [
  ['host-files'],
  ['framework'],
  ['certificates', 'help', 'hook', 'leases', 'member-config', 'systemd'],
  ['keys', 'setup'],
  ['auth', 'configuration', 'serve', 'snapshots'],
  ['exporter', 'files', 'locks'],
  ['elections', 'jobs', 'reboots'],
  ['cluster'],
];

const otherPackages: readonly string[] = [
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
  'reboot: Node entry points',
  'io',
  'editing',
];

function ruleOf(name: string, files: readonly string[], below: typeof layers): ModuleRule {
  return {
    name,
    files,
    modules: [...otherPackages, ...below.flat().map((folder) => `cli/${folder}`)],
    libraries: [
      'commander',
      'picocolors',
      'cli-table3',
      'p-retry',
      'string-width',
      '@peculiar/x509',
      'reflect-metadata',
    ],
    node: ['*'],
  };
}

/** The modules of this package and what each may import. */
export const modules: readonly ModuleRule[] = [
  ...layers.flatMap((folders, at) =>
    folders.map((folder) => ruleOf(`cli/${folder}`, [`cli/src/${folder}`], layers.slice(0, at))),
  ),
  ruleOf('cli', ['cli/src/*', 'cli/bin'], layers),
];
