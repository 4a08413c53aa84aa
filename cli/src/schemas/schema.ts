import { Maintenance } from '@lockstep/client';
import { folderPrefix } from '@lockstep/client/internal';
import { schemaKeyStart } from '@lockstep/client/protocol';
import { json, refuseTable } from '../output/format.ts';
import { printable, printableText } from '../output/printable.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { readGivenFile } from '../shell/given-file.ts';
import { print } from '../shell/io.ts';

/** The cluster version from which members enforce schemas. A gateway to an etcd reports 0. */
const enforcedSince = 5;

export async function schemaSet(context: Context, given: string, file: string): Promise<number> {
  refuseTable(context, 'schema set');
  const prefix = prefixOf(given);
  const { schemaText } = await import('@lockstep/editing/schema');
  const text = schemaText(await readGivenFile(file), prefix);
  return withClient(
    context,
    async (client) => {
      const { clusterVersion = 0 } = await new Maintenance(client).status();
      if (clusterVersion < enforcedSince) {
        throw new Error(
          'this store would not enforce the schema: it is an etcd, or has members before version 1.0',
        );
      }
      const { header } = await client.put(schemaKeyStart + prefix, text);
      const said = `the keys with the prefix ${printableText(prefix)} must now match ${file}\n`;
      await print(context.io, context.output === 'json' ? json({ header }) : said);
      return exitCodes.ok;
    },
    { exactlyOnce: true },
  );
}

export async function schemaGet(context: Context, given: string): Promise<number> {
  refuseTable(context, 'schema get');
  const prefix = prefixOf(given);
  return withClient(context, async (client) => {
    const kv = await client.get(schemaKeyStart + prefix);
    if (kv === undefined) throw noSchema(prefix);
    await print(context.io, `${withEscapes(kv.value.trimEnd())}\n`);
    return exitCodes.ok;
  });
}

export async function schemaList(context: Context): Promise<number> {
  refuseTable(context, 'schema list');
  return withClient(context, async (client) => {
    const { kvs } = await client.range({ prefix: schemaKeyStart }, { keysOnly: true });
    const { io, output } = context;
    if (output === 'json') {
      await print(io, json({ prefixes: kvs.map(({ key }) => key.slice(schemaKeyStart.length)) }));
    } else {
      for (const { keyBytes } of kvs) {
        await print(io, `${printable(keyBytes.subarray(schemaKeyStart.length))}\n`);
      }
    }
    return exitCodes.ok;
  });
}

export async function schemaDelete(context: Context, given: string): Promise<number> {
  refuseTable(context, 'schema delete');
  const prefix = prefixOf(given);
  return withClient(
    context,
    async (client) => {
      const { header, deleted } = await client.delete(schemaKeyStart + prefix);
      if (deleted === 0) throw noSchema(prefix);
      const said = `the schema of ${printableText(prefix)} is deleted\n`;
      await print(context.io, context.output === 'json' ? json({ header }) : said);
      return exitCodes.ok;
    },
    { exactlyOnce: true },
  );
}

/** Terminals act on control characters. In a string of JSON, their escapes mean the same. */
function withEscapes(json: string): string {
  return json.replace(
    /(?![\t\r\n])[\p{Cc}\p{Bidi_Control}]/gu,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function prefixOf(given: string): string {
  if (given === '') throw new UsageError('a schema needs a prefix, such as config/');
  return folderPrefix(given);
}

function noSchema(prefix: string): Error {
  return new Error(
    `${printableText(prefix)} has no schema; "lockstep schema list" prints the prefixes that have one`,
  );
}
