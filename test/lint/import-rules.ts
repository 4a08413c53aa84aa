import { posix } from 'node:path';
import { modules as cli } from '../../cli/import-rules.ts';
import { modules as client } from '../../client/import-rules.ts';
import { modules as console } from '../../console/import-rules.ts';
import { modules as demo } from '../../examples/fleet-demo/import-rules.ts';
import { modules as examples } from '../../examples/import-rules.ts';
import { modules as config } from '../../recipes/config/import-rules.ts';
import { modules as recipes } from '../../recipes/import-rules.ts';
import { modules as reboots } from '../../recipes/reboot-coordinator/import-rules.ts';
import { modules as server } from '../../server/import-rules.ts';
import type { ModuleRule } from './module-rule.ts';
import { files, read } from './sources.ts';

/** A file belongs to the first module whose rule matches it. */
export const modules: readonly ModuleRule[] = [
  ...client,
  ...server,
  ...cli,
  ...console,
  ...recipes,
  ...reboots,
  ...demo,
  ...examples,
  ...config,
];

/** Maps each specifier in the `exports` and `imports` of a package.json to its source file. */
export const entryPoints: ReadonlyMap<string, string> = new Map(
  files
    .filter((file) => posix.basename(file) === 'package.json')
    .flatMap((file) => entryPointsOf(posix.dirname(file), JSON.parse(read(file))))
    // The package `lockstep` exports each library too; see packaging/package.js.
    .flatMap(([specifier, source]): [string, string][] => [
      [specifier, source],
      [specifier.replace('@lockstep/', 'lockstep/'), source],
    ]),
);

interface Manifest {
  readonly name: string;
  readonly exports?: Readonly<Record<string, Target>>;
  readonly imports?: Readonly<Record<string, Target>>;
}

type Target = string | { readonly 'lockstep-source'?: string };

function entryPointsOf(folder: string, manifest: Manifest): [string, string][] {
  const targets = [
    ...Object.entries(manifest.exports ?? {}).map(
      ([path, target]) => [posix.join(manifest.name, path), target] as const,
    ),
    ...Object.entries(manifest.imports ?? {}),
  ];
  return targets.flatMap(([specifier, target]): [string, string][] => {
    const source = typeof target === 'string' ? undefined : target['lockstep-source'];
    return source === undefined ? [] : [[specifier, posix.join(folder, source)]];
  });
}

/** Files that import a computed name, with the reason. */
export const computedImports: ReadonlyMap<string, string> = new Map([
  ['cli/bin/lockstep.js', 'loads the compiled cli/src/main.ts if it exists'],
  [
    'client/src/runtime/embedded-script-node.ts',
    'runs only from the sources, and bundlers must not follow it into the build scripts',
  ],
]);
