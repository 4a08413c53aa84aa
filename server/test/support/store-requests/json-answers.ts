/**
 * Converts answers of Lockstep's JSON API to those of etcd's gRPC API, in protobuf's JSON mapping.
 */
import { bytesFromWire, type WireBytes } from '@lockstep/client/internal/protocol';

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json;
}

const names: Readonly<Record<string, string>> = {
  id: 'ID',
  ttl: 'TTL',
  grantedTtl: 'grantedTTL',
  term: 'raftTerm',
  results: 'responses',
  range: 'responseRange',
  put: 'responsePut',
  txn: 'responseTxn',
  deleteRange: 'responseDeleteRange',
};
const byteFields = new Set(['key', 'value', 'keys']);

export function messageOf(answer: Json, name = ''): Json {
  if (Array.isArray(answer)) return answer.map((each: Json) => messageOf(each, name));
  if (byteFields.has(name)) {
    // These fields contain bytes.
    return Buffer.from(bytesFromWire(answer as WireBytes) ?? '', 'latin1').toString('base64');
  }
  if (name === 'type') return String(answer).toUpperCase();
  if (typeof answer === 'number') return String(answer);
  if (!isObject(answer)) return answer;
  return Object.fromEntries(
    Object.entries(answer).map(([inner, value]) => {
      const message = messageOf(value, inner);
      const isOperation = name === 'results' && isObject(message);
      return [names[inner] ?? inner, isOperation ? withHeader(inner, message) : message];
    }),
  );
}

/** Moves the revision of an operation into a header; nested transactions have no header. */
function withHeader(operation: string, { revision = '0', ...rest }: JsonObject): Json {
  return operation === 'txn' ? rest : { ...rest, header: { revision } };
}

export function withoutDefaults(json: Json): Json {
  if (Array.isArray(json)) return json.map(withoutDefaults);
  if (!isObject(json)) return json;
  const kept = Object.entries(json).map(([name, value]) => [name, withoutDefaults(value)] as const);
  return Object.fromEntries(kept.filter(([, value]) => !isDefault(value)));
}

function isDefault(json: Json): boolean {
  if (json === '' || json === '0' || json === 'PUT' || json === false) return true;
  return typeof json === 'object' && json !== null && Object.keys(json).length === 0;
}

function isObject(json: Json): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}
