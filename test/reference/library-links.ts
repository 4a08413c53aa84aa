/** Decides where each name is documented, and links to it. */
import { type Node, SyntaxKind } from 'typescript/ast';
import { type Checker, type Symbol as Declared, SymbolFlags } from 'typescript/sync';
import { type DeclaredExport, nodesOf, originalOf } from '../released/surface/declarations.ts';
import { code } from './markdown.ts';

export type Documented = Pick<DeclaredExport, 'name' | 'symbol' | 'isValue'>;

export function isError({ name, symbol }: Documented): boolean {
  return name.endsWith('Error') && (symbol.flags & SymbolFlags.Class) !== 0;
}

export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w\s-]/g, '')
    .replaceAll(' ', '-');
}

/**
 * Anchors ignore case and dots, so `Compare` clashes with `compare`, and `AuthStatus` with
 * `Auth.status`.
 */
export function headingOf({ name }: Documented, neighbors: readonly Documented[]): string {
  const clashes = neighbors.some((one) => {
    if (anchorOf(one.name) === anchorOf(name)) return one.name > name;
    if (!name.startsWith(one.name)) return false;
    const method = new RegExp(`^ +${name.slice(one.name.length)}[(<]`, 'im');
    return nodesOf(one.symbol).some((node) => method.test(node.getText()));
  });
  return clashes ? `${name} (type)` : name;
}

export class LibraryLinks {
  /** This page's exports, followed by the unexported types that it has linked to so far. */
  readonly own: Documented[];
  readonly #pages: readonly (readonly [file: string, names: readonly Documented[]])[];
  readonly #checker: Checker;

  constructor(file: string, pages: ReadonlyMap<string, readonly Documented[]>, checker: Checker) {
    this.own = [...(pages.get(file) ?? [])];
    this.#pages = [['', this.own], ...pages];
    this.#checker = checker;
  }

  /** Links a name such as `Client` or `Client.put`, or formats it as code if it is unknown. */
  byName(name: string): string {
    const target = this.#find((one) => one.name === name.split('.')[0]);
    return target === undefined ? code(name) : `[${code(name)}](${target})`;
  }

  /** Returns a link for each type that these nodes mention, by name. */
  typesIn(nodes: readonly Node[]): Map<string, string> {
    const links = new Map<string, string>();
    const visit = (node: Node): undefined => {
      if (node.kind !== SyntaxKind.Identifier) return node.forEachChild(visit);
      const name = node.getText();
      const isType = /^[A-Z]/.test(name) || node.parent.kind === SyntaxKind.TypeQuery;
      const used = isType && this.#checker.getSymbolAtLocation(node);
      const target = used && this.#targetOf(originalOf(this.#checker, used));
      if (target) links.set(name, `[${name}](${target})`);
    };
    nodes.forEach(visit);
    return links;
  }

  #targetOf(symbol: Declared): string | undefined {
    const known = this.#find((one) => one.symbol.id === symbol.id);
    if (known !== undefined) return known;
    const isType = symbol.flags & (SymbolFlags.Interface | SymbolFlags.TypeAlias);
    const isOurs = symbol.declarations.every(
      ({ path }) =>
        !/\/node_modules\/|\/protocol\/methods\.|\/server\/dist\/src\/core\//.test(path) &&
        path.includes('/dist/'),
    );
    if (!isType || !isOurs || this.own.some(({ name }) => name === symbol.name)) return undefined;
    this.own.push({ name: symbol.name, symbol, isValue: false });
    return this.#targetOf(symbol);
  }

  #find(matches: (one: Documented) => boolean): string | undefined {
    for (const [file, names] of this.#pages) {
      const one = names.find(matches);
      if (one) return `${file}#${isError(one) ? 'errors' : anchorOf(headingOf(one, names))}`;
    }
    return undefined;
  }
}
