import { type Node, SyntaxKind } from 'typescript/unstable/ast';
import {
  isLiteralTypeNode,
  isParameterDeclaration,
  isStringLiteral,
  isUnionTypeNode,
} from 'typescript/unstable/ast/is';
import {
  type Checker,
  type Symbol as Declared,
  SignatureKind,
  SymbolFlags,
  type Type,
} from 'typescript/unstable/sync';

export interface Members {
  /** Whether each member is optional. The keys are paths: `Client.modify.lease` has the path `modify.lease`. */
  readonly optional: Map<string, boolean>;
  /** The allowed strings by path. The path of the export itself is empty. */
  readonly words: Map<string, Set<string>>;
  /** The possible numbers of arguments by path of a function, method or class. */
  readonly calls: Map<string, Set<number>>;
}

export class MemberReader {
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  read(symbol: Declared): Members {
    const found: Members = { optional: new Map(), words: new Map(), calls: new Map() };
    if (symbol.flags & SymbolFlags.Module) {
      for (const { name } of this.#checker.getExportsOfModule(symbol))
        found.optional.set(name, false);
    }
    if (symbol.flags & SymbolFlags.Type) {
      this.#add(found, '', this.#checker.getDeclaredTypeOfSymbol(symbol));
    }
    if (symbol.flags & SymbolFlags.Value) {
      const type = this.#checker.getTypeOfSymbol(symbol);
      if (type !== undefined) {
        this.#add(found, '', type);
        this.#addCalls(found, '', type);
      }
    }
    return found;
  }

  #add(found: Members, path: string, type: Type): void {
    if (type.isStringLiteralType()) {
      const words = found.words.get(path) ?? new Set();
      found.words.set(path, words.add(type.value));
    } else if (type.isUnionType() || type.isIntersectionType()) {
      for (const part of type.getTypes()) this.#add(found, path, part);
    } else if (type.isTypeReference() && this.#checker.isTupleType(type)) {
      for (const part of this.#checker.getTypeArguments(type)) this.#add(found, path, part);
    } else if (type.isObjectType()) {
      this.#addProperties(found, path, type);
      this.#addOptions(found, path, type);
    }
  }

  #addProperties(found: Members, path: string, type: Type): void {
    const properties = this.#checker.getPropertiesOfType(type).filter(isPublic);
    const types = this.#typesOf(properties);
    for (const [at, property] of properties.entries()) {
      const own = nameOf(property);
      const name = path === '' ? own : `${path}.${own}`;
      const isOptional = (property.flags & SymbolFlags.Optional) !== 0;
      found.optional.set(name, isOptional || found.optional.get(name) === true);
      const its = types[at];
      if (its === undefined) continue;
      this.#addWords(found, name, property, its);
      // A property with a function type is a callback. A later version may pass more arguments to it.
      if (property.flags & SymbolFlags.Method) this.#addCalls(found, name, its);
      this.#addUnnamed(found, name, its);
    }
  }

  /** Adds the options that a function declares in its parameter list. */
  #addOptions(found: Members, path: string, type: Type): void {
    for (const signature of this.#checker.getSignaturesOfType(type, SignatureKind.Call)) {
      for (const parameter of this.#typesOf(signature.getParameters())) {
        if (parameter !== undefined) this.#addUnnamed(found, path, parameter);
      }
    }
  }

  #addCalls(found: Members, path: string, type: Type): void {
    const callable = this.#checker.getNonNullableType(type) ?? type;
    const counts = found.calls.get(path) ?? new Set();
    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) {
      for (const signature of this.#checker.getSignaturesOfType(callable, kind)) {
        const parameters = signature.getParameters();
        const least = parameters.filter(isRequired).length;
        for (let count = least; count <= parameters.length; count++) counts.add(count);
      }
    }
    if (counts.size > 0) found.calls.set(path, counts);
  }

  #typesOf(symbols: readonly Declared[]): readonly (Type | undefined)[] {
    return symbols.length === 0 ? [] : this.#checker.getTypeOfSymbol(symbols);
  }

  #addWords(found: Members, path: string, member: Declared, type: Type): void {
    const parts = type.isUnionType() ? type.getTypes() : [type];
    const words = parts.filter((part) => part.isStringLiteralType()).map(({ value }) => value);
    if (words.length === 0) return;
    const written = new Set(member.declarations.flatMap((one) => stringsIn(one.resolve())));
    const own = words.filter((word) => words.length === 1 || written.has(word));
    if (own.length > 0) found.words.set(path, new Set([...(found.words.get(path) ?? []), ...own]));
  }

  /** Adds the members of an inline type. Named types are listed separately. */
  #addUnnamed(found: Members, path: string, type: Type): void {
    if (type.getAliasSymbol() !== undefined) return;
    if (type.isUnionType()) {
      // Without `undefined`, the type of an optional member has its name.
      const present = this.#checker.getNonNullableType(type) ?? type;
      if (present.getAliasSymbol() !== undefined) return;
      const parts = present.isUnionType() ? present.getTypes() : [present];
      for (const part of parts) this.#addUnnamed(found, path, part);
    } else if (type.isIntersectionType()) {
      for (const part of type.getTypes()) this.#addUnnamed(found, path, part);
    } else if (type.isObjectType()) {
      const { flags = 0 } = type.getSymbol() ?? {};
      if (flags & (SymbolFlags.TypeLiteral | SymbolFlags.Method)) this.#add(found, path, type);
    }
  }
}

/** Returns false for private members, and for members declared by the language or a library. */
function isPublic({ name, declarations }: Declared): boolean {
  if (name === 'prototype' || (name.startsWith('__') && !wellKnownOf(name))) return false;
  return declarations.some((declaration) => {
    if (/\/node_modules\/|^bundled:/.test(declaration.path)) return false;
    return !classMembers.has(declaration.kind) || !isHidden(declaration.resolve());
  });
}

function isRequired({ valueDeclaration }: Declared): boolean {
  const parameter = valueDeclaration?.resolve();
  return (
    parameter !== undefined &&
    isParameterDeclaration(parameter) &&
    parameter.questionToken === undefined &&
    parameter.dotDotDotToken === undefined &&
    parameter.initializer === undefined
  );
}

const classMembers = new Set([
  SyntaxKind.PropertyDeclaration,
  SyntaxKind.MethodDeclaration,
  SyntaxKind.GetAccessor,
  SyntaxKind.SetAccessor,
]);

function isHidden(member: Node | undefined): boolean {
  const { modifiers = [] } = (member ?? {}) as { modifiers?: readonly Node[] };
  return modifiers.some(
    ({ kind }) => kind === SyntaxKind.PrivateKeyword || kind === SyntaxKind.ProtectedKeyword,
  );
}

/** Returns the strings in a declared type: `'a' | 'b'`. */
function stringsIn(declaration: Node | undefined): string[] {
  const { type } = (declaration ?? {}) as { readonly type?: Node };
  const parts = type !== undefined && isUnionTypeNode(type) ? [...type.types] : [type];
  return parts.flatMap((part) => {
    if (part === undefined || !isLiteralTypeNode(part)) return [];
    return isStringLiteral(part.literal) ? [part.literal.text] : [];
  });
}

function nameOf({ name }: Declared): string {
  const symbol = wellKnownOf(name);
  return symbol === undefined ? name : `[Symbol.${symbol}]`;
}

/** The checker names the member `[Symbol.asyncDispose]` like `__@asyncDispose@123`. */
function wellKnownOf(name: string): string | undefined {
  const symbol = /^__@(\w+?)@\d+$/.exec(name)?.[1];
  return symbol !== undefined && symbol in Symbol ? symbol : undefined;
}
