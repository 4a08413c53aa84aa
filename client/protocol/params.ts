import { clip, describe, didYouMean, isRecord } from './error-text.ts';
import { RequestError } from './errors.ts';
import { limits } from './limits.ts';
import type { MethodName, ParamsOf } from './methods.ts';
import {
  choices,
  type FieldTable,
  type Kind,
  kinds,
  methodTables,
  nestedTables,
} from './param-types.ts';

export const methodNames = [...methodTables.keys()] as readonly MethodName[];

export function isMethodName(name: string): name is MethodName {
  return methodTables.has(name);
}

/** Returns a method's parameter names, in the order of docs/reference/protocol.md. */
export function paramNames(method: MethodName): readonly string[] {
  return methodTables.get(method)?.names ?? [];
}

/** Returns a parameter's type, for APIs that receive params as text and must convert them. */
export function paramKind(method: MethodName, name: string): Kind | undefined {
  return methodTables.get(method)?.fields.get(name)?.kind;
}

/**
 * Protocol [W-6]: validates the params of a call. Modifies and returns `raw`, which must come
 * directly from JSON.parse: numbers above 2^53 - 1 are lowered to that [W-21].
 * @throws RequestError `invalid_params`, with the field, its value and the expected type;
 * `invalid_sort_option`; `too_many_operations` if transactions are nested too deeply.
 */
export function parseParams<Name extends MethodName>(method: Name, raw: unknown): ParamsOf<Name> {
  const table = methodTables.get(method);
  const params = raw === undefined ? {} : raw;
  if (!isRecord(params)) {
    throw invalid(
      `params of ${method} must be an object with named parameters; got ${describe(params)}`,
    );
  }
  if (table !== undefined) checkFields(params, table, 'params', 0);
  // The cast is safe: the fields match their table, and the compiler has checked the table against
  // the type.
  return params as ParamsOf<Name>;
}

/**
 * @param path the position of the object in the params.
 * @param depth the number of enclosing transactions.
 */
function checkFields(
  params: Record<string, unknown>,
  table: FieldTable,
  path: string,
  depth: number,
): void {
  for (const name in params) {
    const field = table.fields.get(name);
    if (field === undefined) throw unknownField(path, table.owner, name, table.names);
    checkField(params, name, field.kind, path, depth);
  }
  for (const name of table.required) {
    if (params[name] !== undefined) continue;
    const kind = table.fields.get(name)?.kind ?? 'bytes';
    throw invalid(`${path}.${name} is missing: ${table.owner} requires ${kinds[kind]}`);
  }
}

function checkField(
  params: Record<string, unknown>,
  name: string,
  kind: Kind,
  path: string,
  depth: number,
): void {
  const value = params[name];
  switch (kind) {
    case 'bytes':
      if (typeof value === 'string' || isBase64(value)) return;
      break;
    case 'count':
      if (isCount(params, name)) return;
      break;
    case 'address':
    case 'text':
      if (typeof value === 'string') return;
      break;
    case 'texts':
      if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return;
      break;
    case 'flag':
      if (typeof value === 'boolean') return;
      break;
    case 'operand':
      if (typeof value === 'string' || isBase64(value) || isCount(params, name)) return;
      break;
    case 'id':
      if (typeof value === 'string' && /^-?\d{1,20}$/.test(value)) return;
      break;
    case 'leaseId':
      if (typeof value === 'string' && isLeaseId(value)) return;
      break;
    case 'prefixes':
      if (Array.isArray(value) && [1, 2].includes(value.length) && value.every(isFolder)) return;
      break;
    default:
      if (typeof value === 'string') {
        if (choices[kind]?.includes(value)) return;
      } else if (checkNested(value, kind, `${path}.${name}`, depth)) return;
  }
  const wrong = `${path}.${name} must be ${kinds[kind]}; got ${describe(value)}`;
  if (kind === 'sortOrder' || kind === 'sortTarget') {
    throw new RequestError('invalid_sort_option', `etcdserver: invalid sort option; ${wrong}`);
  }
  throw invalid(wrong);
}

/** Validates a nested object or list. Returns false if the value is not of the expected type. */
function checkNested(value: unknown, kind: Kind, path: string, depth: number): boolean {
  switch (kind) {
    case 'once':
    case 'turn':
    case 'range':
    case 'put':
    case 'deleteRange':
      return checkObject(value, nestedTables[kind], path, depth);
    case 'txn':
      // Each level has at least one operation, so this also limits the recursion.
      if (depth >= limits.txnOperationsMax) {
        throw new RequestError(
          'too_many_operations',
          `etcdserver: too many operations in txn request; transactions can be nested at most ${limits.txnOperationsMax} levels deep`,
        );
      }
      return checkObject(value, nestedTables.txn, path, depth + 1);
    case 'selectors':
    case 'compares':
      return checkList(value, nestedTables[kind], path, depth);
    case 'operations':
      return checkList(value, nestedTables.operations, path, depth, checkOneOperation);
    default:
      return false;
  }
}

function checkList(
  value: unknown,
  table: FieldTable,
  path: string,
  depth: number,
  check?: (item: object, path: string) => void,
): boolean {
  if (!Array.isArray(value)) return false;
  value.forEach((item: unknown, at) => {
    const place = `${path}[${at}]`;
    if (!isRecord(item)) throw invalid(`${place} must be an object; got ${describe(item)}`);
    checkFields(item, table, place, depth);
    check?.(item, place);
  });
  return true;
}

function checkOneOperation(operation: object, path: string): void {
  if (Object.keys(operation).length === 1) return;
  throw invalid(
    `${path} must have exactly one of range, put, deleteRange and txn; got ${describe(operation)}`,
  );
}

function checkObject(value: unknown, table: FieldTable, path: string, depth: number): boolean {
  if (!isRecord(value)) return false;
  checkFields(value, table, path, depth);
  return true;
}

function isFolder(value: unknown): boolean {
  return typeof value === 'string' && value.endsWith('/');
}

function isBase64(value: unknown): boolean {
  return isRecord(value) && typeof value.base64 === 'string' && Object.keys(value).length === 1;
}

/** Returns whether the param is a non-negative integer, and clamps it to 2^53 - 1 in place. */
function isCount(params: Record<string, unknown>, name: string): boolean {
  const value = params[name];
  if (typeof value !== 'number' || !(value >= 0)) return false;
  if (value > Number.MAX_SAFE_INTEGER) params[name] = Number.MAX_SAFE_INTEGER;
  return Number.isInteger(params[name]);
}

/**
 * Accepts only the canonical form of a signed 64-bit integer, so that each lease has a single id.
 */
export function isLeaseId(text: string): boolean {
  if (!/^(?:0|-?[1-9]\d{0,18})$/.test(text)) return false;
  return text.length < 19 || BigInt.asIntN(64, BigInt(text)) === BigInt(text);
}

/** @param names the valid params; by default all params of the method. */
export function unknownParam(
  method: MethodName,
  name: string,
  names: readonly string[] = paramNames(method),
): RequestError {
  return unknownField('params', method, name, names);
}

function unknownField(
  path: string,
  owner: string,
  name: string,
  names: readonly string[],
): RequestError {
  const all =
    names.length === 0
      ? `; ${owner} has no parameters`
      : `; valid parameters are ${names.join(', ')}`;
  return invalid(
    `${path}.${clip(name)} is not a parameter of ${owner}${didYouMean(name, names) || all}`,
  );
}

function invalid(message: string): RequestError {
  return new RequestError('invalid_params', message);
}
