import { fileURLToPath } from 'node:url';
import { type Node, SyntaxKind } from 'typescript/ast';
import { createFileSystemLayer } from 'typescript/fs';
import { API, type Checker, type Symbol as Declared, SymbolFlags } from 'typescript/sync';

/** An export of an entry point, as declared in the build. */
export interface DeclaredExport {
  readonly name: string;
  readonly symbol: Declared;
  /** The name in the list of exports, which may have a comment of its own. */
  readonly exported: Declared;
  /** False for a class that is exported with `export type`. */
  readonly isValue: boolean;
}

export type EntryPoints = ReadonlyMap<string, readonly DeclaredExport[]>;

/**
 * Calls `read` with the exports of each entry point that TypeScript resolves. The checker and its symbols are only
 * valid during this call.
 */
export function readDeclarations<Result>(
  entries: readonly string[],
  read: (found: EntryPoints, checker: Checker) => Result,
): Result {
  // An in-memory program that imports every entry point.
  const folder = fileURLToPath(new URL('.', import.meta.url));
  const [config, program] = [`${folder}tsconfig.json`, `${folder}every-entry.ts`];
  const files = new Map([
    [config, JSON.stringify({ compilerOptions, files: [program] })],
    [program, entries.map((entry) => `export * as '${entry}' from '${entry}';`).join('\n')],
  ]);
  const api = new API({ cwd: folder });
  try {
    const fileSystem = createFileSystemLayer([...files]);
    const project = api
      .createSnapshot({ openProjects: [config], fileSystem })
      .getConfiguredProject(config);
    const source = project?.program.getSourceFile(program);
    const imports = source && project?.checker.getSymbolAtLocation(source)?.getExports();
    if (project === undefined || imports === undefined) throw new Error('no TypeScript project');
    const { checker } = project;
    const found = new Map<string, readonly DeclaredExport[]>();
    for (const entry of imports.values()) {
      const module = originalOf(checker, entry);
      if (!checker.isUnknownSymbol(module)) found.set(entry.name, exportsOf(checker, module));
    }
    return read(found, checker);
  } finally {
    api.close();
  }
}

function exportsOf(checker: Checker, module: Declared): DeclaredExport[] {
  const type = checker.getTypeOfSymbol(module);
  const values = new Set(type && checker.getPropertiesOfType(type).map(({ name }) => name));
  return checker.getExportsOfModule(module).map((symbol) => ({
    name: symbol.name,
    symbol: originalOf(checker, symbol),
    exported: symbol,
    isValue: values.has(symbol.name),
  }));
}

export function originalOf(checker: Checker, symbol: Declared): Declared {
  return symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

/** The comment of a constant belongs to its statement. */
export function nodesOf({ declarations }: Declared): Node[] {
  return declarations
    .flatMap((declaration) => declaration.resolve() ?? [])
    .map((node) => (node.kind === SyntaxKind.VariableDeclaration ? node.parent.parent : node));
}

export function commentOf(node: Node): string {
  const before = node.getFullText().slice(0, -node.getText().length);
  return before.match(/\/\*\*[\s\S]*?\*\//g)?.at(-1) ?? '';
}

const compilerOptions = {
  target: 'ES2025',
  lib: ['ES2025'],
  types: ['node'],
  module: 'NodeNext',
  strict: true,
  exactOptionalPropertyTypes: true,
  noEmit: true,
};
