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
  election: 'elections and scheduled jobs',
  redis: 'fenced writes to Redis. Extras: `Mirror`, and the deprecated `Redlock`',
  'reboot-coordinator': 'the coordinator and the agent of reboots',
  'reboot-coordinator/node': 'the Linux host of an agent, and webhooks',
  server: 'a member within your process',
  'server/backup': 'restoring a snapshot, and recovering a member',
  'server/testing': 'a cluster in virtual time, for your tests',
  rendezvous: 'extras: groups, barriers and countdowns',
};

const hiddenTag = /@(deprecated|internal)\b/;
const deprecatedExportsFile = 'libraries/deprecated-exports.md';

/** Returns an index, a page for each library, and a page with the inner names, by file name. */
export function libraryPages(): [string, string][] {
  const names = Object.keys(libraries);
  const fileOf = (name: string): string => `libraries/${name.replace('/', '-')}.md`;
  const rows = Object.entries(libraries).map(([name, use]) => [
    `[${code(`lockstep/${name}`)}](${fileOf(name)})`,
    use,
  ]);
  const index = page(
    '# Libraries',
    `These pages are generated from the types and comments that your editor shows. They leave out old names and [inner names](${deprecatedExportsFile}), which keep working.`,
    table(['import from', 'for'], rows),
    `The names that the guides use can also be imported from ${code('lockstep')} itself.`,
    '[Extras](../extras/README.md) keep working, but get no new features.',
    `${code('lockstep/client/protocol')} has the types of the [protocol](protocol.md), for authors of other clients.`,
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
    '# Inner names',
    'These exports were written for the command and the console. They keep working, but an application does not need them. Your editor shows them as deprecated.',
    `Entry points with ${code('internal')} in their path are not promised, and may change with any version.`,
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
