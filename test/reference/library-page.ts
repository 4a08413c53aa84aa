/** Renders the reference page of one library. */
import { type Node, SyntaxKind } from 'typescript/ast';
import { type Checker, type Symbol as Declared, SymbolFlags } from 'typescript/sync';
import { commentOf, nodesOf, originalOf } from '../released/surface/declarations.ts';
import { commentParagraphs } from './doc-comment.ts';
import {
  anchorOf,
  type Documented,
  headingOf,
  isError,
  type LibraryLinks,
} from './library-links.ts';
import { code, page, table } from './markdown.ts';

type Declaration = Node & {
  readonly type?: Node;
  readonly exprName?: Node;
  readonly name?: Node;
  readonly expression?: Node;
  readonly defaultType?: Node;
  readonly types?: readonly Declaration[];
  readonly typeArguments?: readonly Node[];
  readonly typeParameters?: readonly Declaration[];
  readonly members?: readonly Node[];
  readonly heritageClauses?: readonly Declaration[];
};

interface Member {
  readonly name: string;
  readonly symbol: Declared;
  readonly nodes: readonly Declaration[];
}

/** TypeScript's format flags NoTruncation, InTypeAlias and UseSingleQuotesForStringLiteralType. */
const expanded = 1 | (1 << 23) | (1 << 28);

export class LibraryPage {
  readonly #links: LibraryLinks;
  readonly #checker: Checker;
  /** The current section's method headings, by the names that comments use for them. */
  #methods = new Map<string, string>();
  /** What the type parameters of the current section's base type stand for. */
  #inherited = new Map<string, Node>();

  constructor(links: LibraryLinks, checker: Checker) {
    this.#links = links;
    this.#checker = checker;
  }

  /** @param main the names that come first. */
  render(title: string, main: readonly string[]): string {
    const texts = new Map<Documented, string>();
    // Rendering a section may append the types that it uses to this list.
    for (const one of this.#links.own) texts.set(one, isError(one) ? '' : this.#section(one));
    const all = this.#links.own.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const rest = all.filter((one) => !isError(one) && !main.includes(one.name));
    const first = main.flatMap((name) => all.filter((one) => one.name === name));
    const values = rest.filter(({ isValue }) => isValue);
    const errors = all.filter(isError).map((one) => this.#errorRow(one));
    const sections = (some: readonly Documented[]): string[] =>
      some.flatMap((one) => texts.get(one) ?? []);
    const groups = [
      { heading: 'Start here', listed: first, parts: sections(first) },
      { heading: 'Classes, functions and constants', listed: values, parts: sections(values) },
      {
        heading: 'Errors',
        listed: [],
        parts:
          errors.length > 0
            ? [
                table(['Error', 'Meaning and fields', 'Extends'], errors),
                'See also the [error codes](../errors.md).',
              ]
            : [],
      },
      { heading: 'Types', listed: [], parts: sections(rest.filter(({ isValue }) => !isValue)) },
    ].filter(({ parts }) => parts.length > 0);
    const contents = groups.map(({ heading, listed }) => {
      const names = listed.map(({ name }) => this.#links.byName(name)).join(', ');
      return `- [${heading}](#${anchorOf(heading)})${names && `: ${names}`}`;
    });
    return page(
      `# ${code(title)}`,
      contents.join('\n'),
      ...groups.flatMap(({ heading, parts }) => [`## ${heading}`, ...parts]),
    );
  }

  #section(one: Documented): string {
    const { name, symbol } = one;
    const nodes: Declaration[] = symbol.flags & SymbolFlags.ValueModule ? [] : nodesOf(symbol);
    const members = this.#membersOf(one);
    const hasHeadings = !(symbol.flags & SymbolFlags.TypeAlias);
    const methods = members.filter((member) => hasHeadings && isMethod(member, symbol));
    this.#methods = new Map(methods.map((method) => [method.name, `${name}.${method.name}()`]));
    this.#inherited = this.#baseArguments(nodes[0]);
    const constructors = nodes
      .flatMap((node) => node.members ?? [])
      .filter((node) => one.isValue && node.kind === SyntaxKind.Constructor && !isHidden(node));
    const fields = members.filter((member) => !methods.includes(member));
    return [
      `### ${headingOf(one, this.#links.own)}`,
      ...this.#comments(nodes),
      ...this.#declaration(one, nodes, members.length > 0),
      methods.length > 3
        ? `Methods: ${methods.map((method) => this.#link(method.name)).join(', ')}`
        : '',
      fields.map((field) => this.#field(field)).join('\n'),
      ...(constructors.length > 0
        ? this.#method(`new ${name}()`, `new ${name}`, constructors)
        : []),
      ...methods.flatMap((method) =>
        this.#method(`${name}.${method.name}()`, method.name, method.nodes),
      ),
    ]
      .filter((part) => part !== '')
      .join('\n\n');
  }

  #declaration(
    { name, symbol }: Documented,
    nodes: readonly Declaration[],
    hasMembers: boolean,
  ): string[] {
    const [node] = nodes;
    if (node?.members !== undefined && symbol.flags & SymbolFlags.Class) {
      const head = textOf(node).replace(/ (implements .*|\{\n.*)/s, '');
      const bases = node.heritageClauses?.filter((one) => one.getText().startsWith('extends'));
      return head === `class ${name}` ? [] : this.#signature(head, bases ?? []);
    }
    if (hasMembers) return [];
    if (!isComputed(nodes)) return this.#signature(nodes.map(textOf).join('\n'), nodes, name);
    const type = this.#checker.getDeclaredTypeOfSymbol(symbol);
    return this.#signature(
      `type ${name} = ${this.#checker.typeToString(type, undefined, expanded)};`,
      [],
    );
  }

  #baseArguments(node: Declaration | undefined): Map<string, Node> {
    const base = node?.heritageClauses?.find((one) => one.getText().startsWith('extends'))
      ?.types?.[0];
    const symbol = base?.expression && this.#checker.getSymbolAtLocation(base.expression);
    const declared: Declaration | undefined =
      symbol && nodesOf(originalOf(this.#checker, symbol))[0];
    return new Map(
      (declared?.typeParameters ?? []).flatMap(({ name, defaultType }, at) => {
        const type = base?.typeArguments?.[at] ?? defaultType;
        return name && type ? [[name.getText(), type] as const] : [];
      }),
    );
  }

  /** Includes static and inherited members. */
  #membersOf({ symbol, isValue }: Documented): Member[] {
    const checker = this.#checker;
    const isMapped =
      isComputed(nodesOf(symbol)) &&
      nodesOf(symbol).some((node) => node.getText().includes('keyof'));
    const types = [
      isValue ? checker.getTypeOfSymbol(symbol) : undefined,
      symbol.flags & (SymbolFlags.Class | SymbolFlags.Interface) || isMapped
        ? checker.getDeclaredTypeOfSymbol(symbol)
        : undefined,
    ];
    return types
      .flatMap((type) => (type ? checker.getPropertiesOfType(type) : []))
      .filter(
        ({ name, declarations }) =>
          name !== 'prototype' &&
          declarations.every(({ path }) => !/node_modules|\/lib\.\w/.test(path)),
      )
      .flatMap((member) => {
        const all = nodesOf(member).flatMap((node) => this.#withoutTypeQuery(node));
        const nodes = all.filter((node) => !isHidden(node));
        const name = member.name.replace(/^\W*_*@(\w+)@?\d*$/, '[Symbol.$1]');
        return all.length > 0 && nodes.length === 0 ? [] : { name, symbol: member, nodes };
      });
  }

  /** Replaces `put: typeof put` with the declarations of that function. */
  #withoutTypeQuery(node: Declaration): Node[] {
    const name = (node.type as Declaration | undefined)?.exprName;
    const target = name && this.#checker.getSymbolAtLocation(name);
    return target ? nodesOf(target) : [node];
  }

  #method(heading: string, name: string, nodes: readonly Node[]): string[] {
    const used = [...nodes];
    const text = nodes
      .map((node) => textOf(node).replace(/^(constructor|function \w+)/, name))
      .join('\n')
      .replace(/\w+/g, (word) => {
        const type = this.#inherited.get(word);
        if (type !== undefined) used.push(type);
        return type?.getText() ?? word;
      })
      .replace(/( & |options\?: )Record<never, never>/g, '');
    return [`#### ${heading}`, ...this.#signature(text, used), ...this.#comments(nodes)];
  }

  #signature(text: string, nodes: readonly Node[], ownName = ''): string[] {
    const links = this.#links.typesIn(nodes);
    links.delete(ownName);
    return [
      `\`\`\`typescript\n${text}\n\`\`\``,
      links.size > 0 ? `Types: ${[...links.values()].join(', ')}` : '',
    ];
  }

  #field({ name, symbol, nodes }: Member): string {
    const [node] = nodes;
    const declared =
      symbol.flags & SymbolFlags.Method || isComputed(nodes) ? undefined : node?.type;
    const type = declared ? undefined : this.#checker.getTypeOfSymbol(symbol);
    const isOptional = (symbol.flags & SymbolFlags.Optional) !== 0;
    const links = this.#links.typesIn(nodes);
    const text = (
      declared ? textOf(declared) : type ? this.#checker.typeToString(type, undefined, 1) : ''
    )
      .replace(/\/\*\*.*?\*\//gs, '')
      .replace(/\s+/g, ' ')
      .replace(/ \| undefined$/, isOptional ? '' : '$&')
      .replace(/[<*`]/g, '\\$&')
      .replace(/\w+/g, (word) => links.get(word) ?? word);
    const comment = this.#comments(nodes).join('\n').replaceAll('\n', '\n  ');
    return `- ${code(isOptional ? `${name}?` : name)}: ${text}${comment && `. ${comment}`}`;
  }

  #errorRow({ name, symbol }: Documented): string[] {
    this.#methods.clear();
    const nodes: Declaration[] = nodesOf(symbol);
    const fields = nodes
      .flatMap((node) => node.members ?? [])
      .filter((node) => !isHidden(node) && /^readonly (?!name\b)/.test(node.getText()))
      .map((node) =>
        [code(textOf(node).replace(/^readonly |;$/g, '')), ...this.#comments([node])].join(' '),
      );
    const base = /extends (\w+)/.exec(nodes[0]?.getText() ?? '')?.[1] ?? 'Error';
    return [
      code(name),
      [...this.#comments(nodes), ...fields].join('<br>').replace(/\s+/g, ' '),
      this.#links.byName(base),
    ];
  }

  #comments(nodes: readonly Node[]): string[] {
    return [...new Set(nodes.map(commentOf))].flatMap((comment) =>
      commentParagraphs(comment, (name) => this.#link(name)),
    );
  }

  #link(name: string): string {
    const heading = this.#methods.get(name);
    return heading ? `[${code(name)}](#${anchorOf(heading)})` : this.#links.byName(name);
  }
}

/** The callbacks in an options interface are listed with its other fields. */
function isMethod({ symbol, nodes: [node] }: Member, owner: Declared): boolean {
  if (owner.name.endsWith('Options')) return false;
  if (symbol.flags & SymbolFlags.Method || node?.kind === SyntaxKind.FunctionDeclaration)
    return true;
  return !(owner.flags & SymbolFlags.Interface) && node?.type?.kind === SyntaxKind.FunctionType;
}

/** Returns true for a type that is derived from a value, which readers cannot look up. */
function isComputed(nodes: readonly Declaration[]): boolean {
  return nodes.some(({ type }) => type !== undefined && /\btypeof /.test(textOf(type)));
}

function isHidden(member: Node): boolean {
  const inner = /^(#|private |protected |(\w+ )?\[(?!Symbol\.)\w+\])/;
  return inner.test(member.getText()) || /@(deprecated|internal)\b/.test(commentOf(member));
}

function textOf(node: Node): string {
  const text = node
    .getText()
    .replace(/^(export )?(declare )?/, '')
    .replace(/\{@link ([^}]+)\}/g, '`$1`')
    .replace(/\bimport\(["'][^)]+\)\.|\bchanges\.(?=[A-Z])|typeof (?=deleteKey)/g, '')
    .replace(/\bgiven(?=\??:)/g, 'options');
  const outer = /\n( *).*$/.exec(text)?.[1]?.length ?? 0;
  return text.replace(/^ +/gm, ({ length }) =>
    ' '.repeat(Math.ceil(Math.max(0, length - outer) / 2)),
  );
}
