import type { Client, KeyValue } from '@lockstep/client';
import { doubtOfTypes, isProgramRecord, isReserved, type Shape } from '@lockstep/client/internal';
import { noLease } from '@lockstep/client/protocol';
import { currentKey, hiddenShapesAbove, outerShape } from '../differences/stored-shapes.ts';
import { printableText, textOf } from '../printable.ts';
import { type NamedValue, namedValue } from './named-value.ts';

export interface ExportedFolder {
  readonly values: readonly NamedValue[];
  readonly outer: Shape | undefined;
  /** A warning if the user may not read the types. */
  readonly doubt: string | undefined;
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
  for await (const kv of scan) {
    if (kv.lease !== noLease || isReserved(textOf(kv.keyBytes) ?? '')) continue;
    if (isProgramRecord(kv.wireKey, kv.wireValue, prefix)) continue;
    onKey?.(kv);
    values.push(namedValue(kv, prefix));
  }
  const outer = await outerShape(currentKey(client, scan.revision), prefix);
  return { values, outer, doubt: await doubtAbout(client, prefix, values, outer) };
}

async function doubtAbout(
  client: Client,
  prefix: string,
  values: readonly Pick<NamedValue, 'name' | 'value'>[],
  outer: Shape | undefined,
): Promise<string | undefined> {
  const texts = new Map(values.map(({ name = '', value }) => [name, textOf(value) ?? '']));
  const denied = await hiddenShapesAbove(client, prefix);
  const doubt = doubtOfTypes(prefix, { values: texts, outer }, denied);
  return doubt && printableText(doubt);
}
