import type { Client, KeyValue } from '@lockstep/client';
import { noLease } from '@lockstep/client/internal/protocol';
import { isReserved, outerShape, recordFilter, type Shape } from '@lockstep/config/internal';
import { readParentMetadata, shapesAt } from '../entries/read-entries.ts';
import { textOf } from '../printable.ts';
import { type NamedValue, namedValue, typeWarning } from './named-value.ts';

export interface ExportedFolder {
  readonly values: readonly NamedValue[];
  readonly outer: Shape | undefined;
  /** Why JSON or YAML could get a value's type wrong: the user may not read the type metadata. */
  readonly typeDoubt: string | undefined;
}

export interface ExportRequest {
  readonly prefix: string;
  readonly signal?: AbortSignal | undefined;
  /** Called with each key that is exported. It may throw, to end the read. */
  readonly onKey?: ((kv: KeyValue) => void) | undefined;
}

/** Reads a folder at one revision, without schemas and the keys of running processes. */
export async function readFolder(
  client: Client,
  { prefix, signal, onKey }: ExportRequest,
): Promise<ExportedFolder> {
  const values: NamedValue[] = [];
  const scan = client.scan({ prefix }, { signal });
  const isRecord = recordFilter(prefix);
  for await (const kv of scan) {
    if (isRecord(kv.wireKey, kv.wireValue)) continue;
    if (kv.lease !== noLease || isReserved(textOf(kv.keyBytes) ?? '')) continue;
    onKey?.(kv);
    values.push(namedValue(kv, prefix));
  }
  const { around, hidden } = await readParentMetadata({ prefix }, shapesAt(client, scan.revision));
  const names = new Set(values.map(({ name }) => name));
  const outer = outerShape(around, prefix, (key) => names.has(key.slice(prefix.length)));
  return { values, outer, typeDoubt: typeWarning(prefix, values, outer, hidden) };
}
