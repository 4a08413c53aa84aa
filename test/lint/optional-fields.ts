import {
  type Checker,
  type Symbol as Declared,
  ObjectFlags,
  SignatureKind,
  SymbolFlags,
  type Type,
  TypeFlags,
} from 'typescript/sync';
import { readDeclarations } from '../released/surface/declarations.ts';

export interface OptionalFields {
  /** The number of types with optional fields that programs pass to the packages. */
  readonly types: number;
  /**
   * The fields that do not accept `undefined`, such as
   * `@lockstep/client Client(options).endpoints`.
   */
  readonly strict: readonly string[];
}

/** Reads the declarations of the build. */
export function optionalFields(entries: readonly string[]): OptionalFields {
  return readDeclarations(entries, (found, checker) => {
    const walk = new Walk(checker);
    for (const [entry, exports] of found) {
      for (const { name, symbol, isValue } of exports) {
        if (isValue) walk.visit(checker.getTypeOfSymbol(symbol), false, `${entry} ${name}`);
      }
    }
    return walk.finish();
  });
}

/**
 * Follows the types of exported values to all types that programs pass: parameters, what callbacks
 * return, and fields of these types.
 */
class Walk {
  readonly #checker: Checker;
  readonly #undefinedId: number;
  readonly #seen = new Set<string>();
  readonly #next: (() => void)[] = [];
  readonly #types = new Set<number>();
  readonly #strict = new Set<string>();

  constructor(checker: Checker) {
    this.#checker = checker;
    this.#undefinedId = checker.getUndefinedType().id;
  }

  finish(): OptionalFields {
    for (const step of this.#next) step();
    return { types: this.#types.size, strict: [...this.#strict] };
  }

  /** @param isPassed whether programs pass values of this type, or receive them. */
  visit(type: Type | undefined, isPassed: boolean, path: string): void {
    if (type === undefined) return;
    const key = `${idOf(type)} ${isPassed}`;
    if (this.#seen.has(key)) return;
    this.#seen.add(key);
    this.#next.push(() => this.#follow(type, isPassed, path));
  }

  #follow(type: Type, isPassed: boolean, path: string): void {
    if (type.isUnionType() || type.isIntersectionType()) {
      for (const part of type.getTypes()) this.visit(part, isPassed, path);
    } else if (type.isTypeParameter()) {
      this.visit(this.#checker.getBaseConstraintOfType(type), isPassed, path);
    } else if (type.isObjectType()) {
      const given = type.isTypeReference() ? this.#checker.getTypeArguments(type) : [];
      for (const part of [...given, ...type.getAliasTypeArguments()]) {
        this.visit(part, isPassed, path);
      }
      this.#followCalls(type, isPassed, path);
      // Only the packages create instances of their classes.
      const isInstance = ((type.getSymbol()?.flags ?? 0) & SymbolFlags.Class) !== 0;
      if (!isPassed || !isInstance) this.#followFields(type, isPassed, path);
    }
  }

  #followCalls(type: Type, isPassed: boolean, path: string): void {
    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) {
      for (const signature of this.#checker.getSignaturesOfType(type, kind)) {
        const { declaration } = signature;
        if (declaration !== undefined && !isPublic(declaration)) continue;
        const parameters = signature.getParameters();
        for (const [at, its] of this.#typesOf(parameters).entries()) {
          this.visit(its, !isPassed, `${path}(${parameters[at]?.name})`);
        }
        this.visit(this.#checker.getReturnTypeOfSignature(signature), isPassed, `${path}()`);
      }
    }
  }

  #followFields(type: Type, isPassed: boolean, path: string): void {
    const fields = this.#checker
      .getPropertiesOfType(type)
      .filter(({ name, declarations }) => name !== 'prototype' && declarations.some(isPublic));
    for (const [at, its] of this.#typesOf(fields).entries()) {
      const field = fields[at];
      if (field === undefined || its === undefined) continue;
      const name = `${path}.${field.name}`;
      const isMethod = (field.flags & SymbolFlags.Method) !== 0;
      if (isPassed && !isMethod && field.flags & SymbolFlags.Optional) {
        this.#types.add(type.id);
        if (!this.#acceptsUndefined(its)) this.#strict.add(name);
      }
      this.visit(its, isPassed, name);
    }
  }

  /** A missing field has another type than `undefined`, because of `exactOptionalPropertyTypes`. */
  #acceptsUndefined(type: Type): boolean {
    if (type.flags & (TypeFlags.Any | TypeFlags.Unknown)) return true;
    const parts = type.isUnionType() ? type.getTypes() : [type];
    return parts.some(({ id }) => id === this.#undefinedId);
  }

  #typesOf(symbols: readonly Declared[]): readonly (Type | undefined)[] {
    return symbols.length === 0 ? [] : this.#checker.getTypeOfSymbol(symbols);
  }
}

/**
 * Instances of one generic declaration have the same id, because a type can contain ever larger
 * ones of itself.
 */
function idOf(type: Type): string {
  const symbol = type.isObjectType() ? type.getSymbol() : undefined;
  if (!type.isObjectType() || !symbol?.declarations.some(isOwn)) return `type ${type.id}`;
  // A class and its instances have the same symbol.
  return `symbol ${symbol.id} ${type.objectFlags & ObjectFlags.Anonymous}`;
}

type Declaration = Declared['declarations'][number];

function isOwn({ path }: Declaration): boolean {
  return !/\/node_modules\/|^bundled:/.test(path);
}

function isPublic(declaration: Declaration): boolean {
  if (!isOwn(declaration)) return false;
  const node = declaration.resolve();
  const file = node?.getSourceFile();
  if (node === undefined || file === undefined) return true;
  return !file.text.slice(node.pos, node.getStart(file)).includes('@internal');
}
