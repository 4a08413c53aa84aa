import type { Client, PutReply } from '@lockstep/client';
import {
  group,
  printable,
  printableText,
  readGivenFile,
  UsageError,
  verb,
  warn,
  withClient,
} from '../shell/index.ts';

/** The cluster version from which members enforce schemas. A gateway to an etcd reports 0. */
const enforcedSince = 5;

const flagsSchema = `
echo '{"additionalProperties": {"type": "boolean"}}' > flags.schema.json
lockstep schema set flags/ flags.schema.json`;

export const schema = group({
  name: 'schema',
  summary: 'refuse values that do not match a JSON Schema',
  description:
    'Manages JSON Schemas. The members refuse each write that would leave keys that do not ' +
    'match the schema of their prefix.',
  verbs: [
    verb({
      usage: 'set <prefix> <file>',
      summary: 'set the schema of a prefix',
      description: 'Sets the JSON Schema of a prefix. The keys that have the prefix must match it.',
      help: `
The keys with the prefix make up the document that the schema describes: with the prefix app/, the
key app/db/port is the property port of the property db. A prefix without keys matches every schema.
A missing "/" at the end of PREFIX is added.

The drafts 2020-12 (the default), 2019-09 and 7 are supported, with formats such as hostname and
uri. A $ref must point into the same schema. Unknown keywords are ignored, unless they look
misspelt. An imported name with a slash, such as "db/port", is one property. Its value must also
obey the rules for port in db, because both have the same key.

A store may have 1,000 schemas of 64 KiB each. A prefix with a schema may have 10,000 keys, with 4
MiB in total. Compiling a schema may take 20 seconds of CPU time. Checking a write may take 2
seconds and 256 MiB; a pattern with nested repeats, such as (a+)+, can exceed this time. If the
member is too busy to finish a check, the client retries the write.

Schemas are stored below .lockstep-schema/. To get or list them, you need read access there.`,
      examples: `${flagsSchema}
lockstep put flags/search true`,
      async run(context, { prefix: given, file }) {
        const { prefix, key, text } = await schemaToSet(given, file);
        const set = async (client: Client): Promise<PutReply> => {
          await requireSchemas(client);
          return client.put(key, text).catch((error: unknown) => {
            if (isViolation(error)) warn(context.io, changeBoth);
            throw error;
          });
        };
        const { header } = await withClient(context, set, { exactlyOnce: true });
        return {
          json: { header },
          text: `the keys with the prefix ${printableText(prefix)} must now match ${file}\n`,
        };
      },
    }),
    verb({
      usage: 'get <prefix>',
      summary: 'print the schema of a prefix',
      description: 'Prints the JSON Schema of a prefix. Exits with 1 if it has none.',
      examples: `${flagsSchema}
lockstep schema get flags/`,
      async run(context, { prefix: given }) {
        const { prefix, key } = await placeOf(given);
        const kv = await withClient(context, (client) => client.get(key));
        if (kv === undefined) throw noSchema(prefix);
        return { text: [withEscapes(kv.value.trimEnd())] };
      },
    }),
    verb({
      usage: 'list',
      summary: 'print the prefixes that have a schema',
      description: 'Prints the prefixes that have a JSON Schema.',
      examples: 'lockstep schema list',
      async run(context) {
        const { schemaKeyStart } = await import('@lockstep/client/protocol');
        const { kvs } = await withClient(context, (client) =>
          client.range({ prefix: schemaKeyStart }, { keysOnly: true }),
        );
        return {
          json: () => ({ prefixes: kvs.map(({ key }) => key.slice(schemaKeyStart.length)) }),
          text: kvs.map(({ keyBytes }) => printable(keyBytes.subarray(schemaKeyStart.length))),
        };
      },
    }),
    verb({
      usage: 'delete <prefix>',
      summary: 'delete the schema of a prefix',
      description: 'Deletes the JSON Schema of a prefix. The keys stay.',
      examples: `${flagsSchema}
lockstep schema delete flags/`,
      async run(context, { prefix: given }) {
        const { prefix, key } = await placeOf(given);
        const { header, deleted } = await withClient(context, (client) => client.delete(key), {
          exactlyOnce: true,
        });
        if (deleted === 0) throw noSchema(prefix);
        return { json: { header }, text: `the schema of ${printableText(prefix)} is deleted\n` };
      },
    }),
  ],
});

export const changeBoth =
  'to change a schema and its values in one step: lockstep import FILE PREFIX --schema SCHEMA';

export function isViolation(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'schema_violation';
}

export async function schemaToSet(
  given: string,
  file: string,
): Promise<{ prefix: string; key: string; text: string }> {
  const place = await placeOf(given);
  const { schemaText } = await import('@lockstep/editing/schema');
  return { ...place, text: schemaText(await readGivenFile(file), place.prefix) };
}

/** @throws Error if the store does not enforce schemas. */
export async function requireSchemas(client: Client): Promise<void> {
  const { Maintenance } = await import('@lockstep/client');
  const { clusterVersion = 0 } = await new Maintenance(client).status();
  if (clusterVersion >= enforcedSince) return;
  throw new Error(
    'this store would not enforce the schema: it is an etcd, or has members before version 1.0',
  );
}

/** Returns the folder, and the key of its schema. */
async function placeOf(given: string): Promise<{ prefix: string; key: string }> {
  if (given === '') throw new UsageError('a schema needs a prefix, such as config/');
  const { schemaKeyStart } = await import('@lockstep/client/protocol');
  const { folderPrefix } = await import('@lockstep/client/internal');
  const prefix = folderPrefix(given);
  return { prefix, key: schemaKeyStart + prefix };
}

/** Terminals act on control characters. In a string of JSON, their escapes mean the same. */
function withEscapes(json: string): string {
  return json.replace(
    /(?![\t\r\n])[\p{Cc}\p{Bidi_Control}]/gu,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function noSchema(prefix: string): Error {
  return new Error(
    `${printableText(prefix)} has no schema; "lockstep schema list" prints the prefixes that have one`,
  );
}
