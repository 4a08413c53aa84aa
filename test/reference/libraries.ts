/** The reference of the libraries, from the declarations of the build. */
import { type Node, SyntaxKind } from 'typescript/unstable/ast';
import { type Checker, SymbolFlags } from 'typescript/unstable/sync';
import {
  commentOf,
  type DeclaredExport,
  type EntryPoints,
  isInnerName,
  nodesOf,
  originalOf,
  readDeclarations,
} from '../released/surface/declarations.ts';
import { publicEntries } from '../released/surface/packages.ts';
import { code, page, table } from './markdown.ts';

/** The entry points for applications, and what they are for. */
const libraries = {
  client: 'keys, watches, transactions, sessions and live configuration',
  locks: 'mutexes, read-write locks and semaphores',
  election: 'leader election and scheduled jobs',
  redis: 'fenced writes to Redis. Extras: `Mirror` and the deprecated `Redlock`',
  'reboot-coordinator': 'the reboot coordinator and agent',
  'reboot-coordinator/node': 'Linux host integration for the agent, and webhooks',
  server: 'embedding a member in your own process',
  'server/backup': 'restoring snapshots and recovering members',
  'server/testing': 'a test cluster that runs in virtual time',
  rendezvous: 'extras: groups, barriers and countdowns',
};

const hiddenTag = /@(deprecated|internal)\b/;
const deprecatedExportsFile = 'libraries/deprecated-exports.md';

/** Returns an index, a page for each library, and a page of deprecated exports, by file name. */
export function libraryPages(): [string, string][] {
  const names = Object.keys(libraries);
  const fileOf = (name: string): string => `libraries/${name.replace('/', '-')}.md`;
  const rows = Object.entries(libraries).map(([name, use]) => [
    `[${code(`lockstep/${name}`)}](${fileOf(name)})`,
    use,
  ]);
  const index = page(
    '# Libraries',
    `These pages are generated from the same type declarations and doc comments that your editor shows. They omit legacy aliases and [deprecated exports](${deprecatedExportsFile}), both of which still work.`,
    table(['Import from', 'Use it for'], rows),
    `Everything the guides use can also be imported directly from ${code('lockstep')}, along with the errors that a service commonly handles, such as ${code('DeadlineError')} and ${code('ConflictError')}, and the types ${['ClientOptions', 'JobContext', 'Lock', 'Term', 'Transaction'].map(code).join(', ')}.`,
    '[Extras](../extras/README.md) continue to work but receive no new features.',
    `${code('lockstep/client/protocol')} exports the [wire protocol](protocol.md) types, in case you are writing your own client.`,
  );
  return readDeclarations(publicEntries(), (found, checker) => {
    const exportsOf = (name: string): readonly DeclaredExport[] => {
      const exports = found.get(`@lockstep/${name}`);
      if (exports === undefined) throw new Error(`${name} is not built: run "npm run build"`);
      return exports;
    };
    const all = names.flatMap(exportsOf);
    return [
      ['libraries.md', index],
      ...names.map((name): [string, string] => {
        const own = exportsOf(name).filter((one) => !isInnerName(one));
        return [fileOf(name), libraryPage(name, withUsedTypes(own, all, checker))];
      }),
      [deprecatedExportsFile, innerNamesPage(found)],
    ];
  });
}

function innerNamesPage(entries: EntryPoints): string {
  const sections = [...entries.keys()].toSorted().flatMap((entry) => {
    const exports = entries.get(entry) ?? [];
    const names = exports.filter(isInnerName).map(({ name }) => name);
    if (names.length === 0) return [];
    return [`## ${code(entry.slice(1))}`, names.toSorted().map(code).join(', ')];
  });
  return page(
    '# Deprecated exports',
    'These exports were written for the CLI and the console. They still work, but applications should not need them, so your editor marks them as deprecated.',
    `Entry points with ${code('internal')} in their path have no compatibility guarantee and may change in any release.`,
    ...sections,
  );
}

function libraryPage(library: string, exports: readonly DeclaredExport[]): string {
  const shown = exports.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const values = shown.filter(({ isValue }) => isValue);
  return page(
    `# ${code(`lockstep/${library}`)}`,
    values.map(({ name }) => `[${name}](#${name.toLowerCase()})`).join(', '),
    '## Classes, functions and constants',
    ...values.map(sectionOf),
    '## Types',
    ...shown.filter(({ isValue }) => !isValue).map(sectionOf),
  );
}

/** Adds the types that these exports use, but that no library exports by name. */
function withUsedTypes(
  own: readonly DeclaredExport[],
  all: readonly DeclaredExport[],
  checker: Checker,
): DeclaredExport[] {
  const shown = [...own];
  const known = new Set(all.map(({ symbol }) => symbol.id));
  const visit = (node: Node): undefined => {
    if (node.kind !== SyntaxKind.Identifier)
      return isInner(node) ? undefined : node.forEachChild(visit);
    const used = /^[A-Z]/.test(node.getText()) && checker.getSymbolAtLocation(node);
    const symbol = used && originalOf(checker, used);
    if (!symbol || known.has(symbol.id)) return;
    known.add(symbol.id);
    const isType = symbol.flags & (SymbolFlags.Interface | SymbolFlags.TypeAlias);
    const isOwn = symbol.declarations.every(
      ({ path }) =>
        /\/dist\/(?!protocol\/|src\/core\/)/.test(path) && !path.includes('/node_modules/'),
    );
    if (isType && isOwn)
      shown.push({ name: symbol.name, symbol, exported: symbol, isValue: false });
  };
  for (const { symbol } of shown) nodesOf(symbol).forEach(visit);
  return shown;
}

function sectionOf({ name, symbol }: DeclaredExport): string {
  const text = nodesOf(symbol)
    .map(publicText)
    .join('\n')
    .replace(/^(export )?(declare )?/gm, '')
    .replace(/\{@link ([^}]+)\}/g, '`$1`')
    .replace(/\bimport\(["'][^)]+\)\./g, '')
    .replace(/^( {4})+/gm, (indent) => indent.slice(indent.length / 2));
  return `### ${name}\n\n\`\`\`typescript\n${text}\n\`\`\``;
}

/** Returns a declaration with its own comment, and without the members that applications do not use. */
function publicText(node: Node): string {
  const { members = [] } = node as { members?: readonly Node[] };
  let text = node.getText();
  for (const member of members.filter(isInner)) text = text.replace(member.getFullText(), '');
  return `${commentOf(node)}\n${text}`.trim();
}

function isInner(member: Node): boolean {
  const inner = /^(#|private |protected |(\w+ )?\[(?!Symbol\.)\w+\])/;
  return inner.test(member.getText()) || hasHiddenTag(member);
}

function hasHiddenTag(node: Node): boolean {
  return hiddenTag.test(commentOf(node));
}
