// Biome can't replace this linter, because the core's rules need to allow only type imports.
import { posix } from 'node:path';
import { computedImports, entryPoints, modules } from './import-rules.ts';
import { importsOf } from './imports.ts';
import type { ModuleRule } from './module-rule.ts';
import { read } from './sources.ts';

export interface FileReport {
  /** `file:line: fault` for each import that the rules forbid. */
  readonly faults: readonly string[];
  readonly imports: number;
}

export function checkFile(
  file: string,
  source: string,
  exists: (path: string) => boolean,
): FileReport {
  const module = moduleOf(file);
  if (module === undefined) return { faults: [`${file}: belongs to no module`], imports: 0 };
  const imports = importsOf(source);
  const faults = imports.flatMap(({ specifier, typeOnly, line }) => {
    const target = targetOf(file, specifier);
    if (target === undefined && computedImports.has(file)) return [];
    const fault =
      foreignPathFault(file, specifier) ?? faultOf({ module, target, typeOnly, exists });
    return fault === undefined ? [] : [`${file}:${line}: ${fault}`];
  });
  return { faults, imports: imports.length };
}

const known = new Map<string, ModuleRule | undefined>();

export function moduleOf(file: string): ModuleRule | undefined {
  if (!known.has(file)) {
    const matches = (pattern: string) => contains(pattern, file);
    known.set(
      file,
      modules.find(({ files }) => files.some(matches)),
    );
  }
  return known.get(file);
}

function contains(pattern: string, file: string): boolean {
  if (pattern.endsWith('/*')) return posix.dirname(file) === pattern.slice(0, -2);
  return file === pattern || file.startsWith(`${pattern}/`);
}

/** Returns the folder of the package that contains the file. */
export function packageOf(file: string): string {
  return workspaces.find((folder) => file.startsWith(`${folder}/`)) ?? file.split('/')[0] ?? '';
}

/** The innermost first. */
const workspaces: readonly string[] = JSON.parse(read('package.json'))
  .workspaces.toSorted()
  .toReversed();

/**
 * Returns the path of a project file or the name of a library; undefined if the specifier is
 * computed.
 */
function targetOf(file: string, specifier: string | undefined): string | undefined {
  if (specifier?.startsWith('.')) return posix.join(posix.dirname(file), specifier);
  return specifier && (entryPoints.get(specifier) ?? specifier);
}

/** Returns the fault of a relative path that leads into another package. */
export function foreignPathFault(file: string, specifier: string | undefined): string | undefined {
  if (!specifier?.startsWith('.')) return undefined;
  const other = packageOf(posix.join(posix.dirname(file), specifier));
  if (other === packageOf(file)) return undefined;
  return `reaches into the package ${other} by the relative path ${specifier}; import an entry point by its name`;
}

interface Import {
  readonly module: ModuleRule;
  readonly target: string | undefined;
  readonly typeOnly: boolean;
  readonly exists: (path: string) => boolean;
}

function faultOf(one: Import): string | undefined {
  const { module, target, typeOnly } = one;
  if (target === undefined) return 'imports a computed name, which cannot be checked';
  if (target.startsWith('node:')) {
    const name = target.slice('node:'.length);
    const allowed = [...(module.node ?? []), ...(typeOnly ? (module.nodeTypes ?? []) : [])];
    if (allowed.includes('*') || allowed.includes(name)) return undefined;
    return `${module.name} may not import ${typeOnly ? 'types of ' : ''}${target}`;
  }
  const other = moduleOf(target);
  if (other !== undefined) return faultWith(one, target, other);
  if (target.includes('/') && one.exists(target)) return `${target} belongs to no module`;
  if ((module.libraries ?? []).includes(target)) return undefined;
  return `${module.name} may not import ${target}`;
}

function faultWith(one: Import, target: string, other: ModuleRule): string | undefined {
  const { module, typeOnly } = one;
  if (!one.exists(target)) return `imports ${target}, which does not exist`;
  const allowed = [
    module.name,
    ...(module.modules ?? []),
    ...(typeOnly ? (module.types ?? []) : []),
  ];
  if (allowed.includes(other.name)) return undefined;
  return `${module.name} may not import ${typeOnly ? 'types of ' : ''}${other.name} (${target})`;
}
