import { SymbolFlags } from 'typescript/unstable/sync';
import { type DeclaredExport, readDeclarations } from './declarations.ts';
import { publishedPackages } from './packages.ts';
import { MemberReader, type Members } from './type-members.ts';

export function exportFacts(): string[] {
  const packages = publishedPackages();
  const entries = packages.flatMap((one) => one.entries);
  return [
    ...packages.map(({ name }) => `package ${name}`),
    ...packages.flatMap(({ programs }) => [...programs.keys()].map((one) => `program ${one}`)),
    ...readDeclarations(entries, (found, checker) => {
      const reader = new MemberReader(checker);
      return [...found].flatMap(([entry, exports]) => [
        `entry ${entry}`,
        ...exports.flatMap((one) => factsOf(entry, one, reader.read(one.symbol))),
      ]);
    }),
  ];
}

function factsOf(
  entry: string,
  { name, symbol, isValue }: DeclaredExport,
  { optional, words, calls }: Members,
): string[] {
  const kinds = kindsOf(symbol.flags).map((kind) =>
    isValue || !valueKinds.has(kind) ? kind : 'type',
  );
  const path = (member: string) => `${entry} ${member === '' ? name : `${name}.${member}`}`;
  const facts = [
    ...kinds.map((kind) => `export ${entry} ${name} ${kind}`),
    ...[...optional.keys()].map((member) => `member ${path(member)}`),
    ...[...optional].filter(([, may]) => may).map(([member]) => `optional ${path(member)}`),
    ...[...words].flatMap(([member, allowed]) =>
      [...allowed].map((word) => `word ${path(member)} ${word}`),
    ),
    ...[...calls].flatMap(([member, counts]) =>
      [...counts].map((count) => `arguments ${path(member)} ${count}`),
    ),
  ];
  return facts.filter((fact) => isPromised(fact));
}

export function isPromised(fact: string): boolean {
  return !mayChange.some((pattern) => pattern.test(fact));
}

const mayChange = [
  // etcd's flags are exported in several tables. A flag that gains an effect moves to another table.
  /^(member|word) @lockstep\/server\/etcd-flags .*-/,
  // Messages that only an internal entry point exports as literal types.
  /^word @lockstep\/client\/internal optionRule\.\w+\.must /,
  /^word \S+\/internal\/description (group|fleet)Rows\.\w+\.(help|label|remove|unset) /,
  // Placeholders in help texts: `unit:<name>`.
  /^word .*<.+>/,
];

/** Kinds that have a value at run time. If only the type is exported, the kind is `type`. */
const valueKinds = new Set(['class', 'function', 'const', 'namespace', 'enum']);

function kindsOf(flags: SymbolFlags): string[] {
  const kinds: readonly [SymbolFlags, string][] = [
    [SymbolFlags.Class, 'class'],
    [SymbolFlags.Interface, 'interface'],
    [SymbolFlags.TypeAlias, 'type'],
    [SymbolFlags.Function, 'function'],
    [SymbolFlags.Variable, 'const'],
    [SymbolFlags.Enum, 'enum'],
    [SymbolFlags.Module, 'namespace'],
  ];
  return kinds.filter(([flag]) => flags & flag).map(([, kind]) => kind);
}
