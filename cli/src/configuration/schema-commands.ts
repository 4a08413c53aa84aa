import type { Client, PutReply } from '@lockstep/client';
import {
  defineCommand,
  group,
  printable,
  printableText,
  readFileArgument,
  UsageError,
  warn,
  withClient,
} from '../framework/index.ts';

/** The cluster version from which members enforce schemas. A gateway to an etcd reports 0. */
const schemasClusterVersion = 5;

export const schema = group({
  name: 'schema',
  summary: 'validate values against a JSON Schema',
  description:
    'Manages JSON Schemas. Members reject any write that would leave the keys under a prefix in ' +
    'violation of its schema.',
  commands: [
    defineCommand({
      usage: 'set <prefix> <file>',
      summary: 'set the schema for a prefix',
      description:
        'Sets the JSON Schema for a prefix. The existing keys under the prefix must match it.',
      help: `
The keys under the prefix form the document that the schema describes. For example, with the prefix
app/, the key app/db/port is the property db.port. A prefix with no keys matches any schema. A
trailing "/" is added to PREFIX if missing.

Drafts 2020-12 (the default), 2019-09 and 7 are supported, including formats such as hostname and
uri. A $ref must point within the same schema. Unknown keywords are ignored unless they look like
typos. An imported name that contains a slash, such as "db/port", is a single property. Its value
must also satisfy the rules for db.port, because both map to the same key.

A store can hold up to 1,000 schemas of up to 64 KiB each. A prefix with a schema is limited to
10,000 keys and 4 MiB in total. Compiling a schema is limited to 20 seconds of CPU time, and
validating a write to 2 seconds and 256 MiB. A pattern with nested quantifiers, such as (a+)+, can
exceed the time limit. If the member is too busy to finish validating, the client retries the write.

Schemas are stored under .lockstep-schema/. You need read access to that prefix to list them. Anyone
who may read and write a whole folder can get its schema.`,
      examples: `
echo '{"additionalProperties": {"type": "boolean"}}' > flags.schema.json
lockstep schema set flags/ flags.schema.json
lockstep put flags/search true`,
      async run(context, { prefix: given, file }) {
        const { prefix, key, text } = await schemaToSet(given, file);
        const set = async (client: Client): Promise<PutReply> => {
          await requireSchemas(client);
          return client.put(key, text).catch((error: unknown) => {
            if (isViolation(error)) warn(context.io, importWithSchemaHint);
            throw error;
          });
        };
        const { header } = await withClient(context, set, { exactlyOnce: true });
        return {
          json: { header },
          text: `keys under ${printableText(prefix)} must now match ${file}\n`,
        };
      },
    }),
    defineCommand({
      usage: 'get <prefix>',
      summary: 'print the schema for a prefix',
      description: 'Prints the JSON Schema for a prefix. Exits with 1 if there is none.',
      examples: `
lockstep schema get flags/`,
      async run(context, { prefix: given }) {
        const { prefix, key } = await schemaLocationOf(given);
        const kv = await withClient(context, (client) => client.get(key));
        if (kv === undefined) throw noSchemaError(prefix);
        return { text: [escapeControlChars(kv.value.trimEnd())] };
      },
    }),
    defineCommand({
      usage: 'list',
      summary: 'list the prefixes that have a schema',
      description: 'Prints the prefixes that have a JSON Schema.',
      examples: 'lockstep schema list',
      async run(context) {
        const { schemaKeyStart } = await import('@lockstep/client/internal/protocol');
        const { kvs } = await withClient(context, (client) =>
          client.range({ prefix: schemaKeyStart }, { keysOnly: true }),
        );
        return {
          json: () => ({ prefixes: kvs.map(({ key }) => key.slice(schemaKeyStart.length)) }),
          text: kvs.map(({ keyBytes }) => printable(keyBytes.subarray(schemaKeyStart.length))),
        };
      },
    }),
    defineCommand({
      usage: 'delete <prefix>',
      summary: 'delete the schema for a prefix',
      description: 'Deletes the JSON Schema for a prefix. The keys themselves are not affected.',
      examples: `
lockstep schema delete flags/`,
      async run(context, { prefix: given }) {
        const { prefix, key } = await schemaLocationOf(given);
        const { header, deleted } = await withClient(context, (client) => client.delete(key), {
          exactlyOnce: true,
        });
        if (deleted === 0) throw noSchemaError(prefix);
        return { json: { header }, text: `deleted the schema for ${printableText(prefix)}\n` };
      },
    }),
  ],
});

export const importWithSchemaHint =
  'to change a schema and its values in one step: lockstep import FILE PREFIX --schema SCHEMA';

export function isViolation(error: unknown): error is Error {
  return error instanceof Error && 'code' in error && error.code === 'schema_violation';
}

export async function schemaToSet(
  given: string,
  file: string,
): Promise<{ prefix: string; key: string; text: string }> {
  const place = await schemaLocationOf(given);
  const { schemaText } = await import('@lockstep/editing/schema');
  return { ...place, text: schemaText(await readFileArgument(file), place.prefix) };
}

/** @throws Error if the store does not enforce schemas. */
export async function requireSchemas(client: Client): Promise<void> {
  const { Maintenance } = await import('@lockstep/client');
  const { clusterVersion = 0 } = await new Maintenance(client).status();
  if (clusterVersion >= schemasClusterVersion) return;
  throw new Error(
    'this store cannot enforce schemas: it is etcd, or its cluster version is below 5',
  );
}

/** Returns the folder, and the key of its schema. */
async function schemaLocationOf(given: string): Promise<{ prefix: string; key: string }> {
  if (given === '') throw new UsageError('a schema requires a prefix, such as config/');
  const { schemaKeyStart } = await import('@lockstep/client/internal/protocol');
  const { folderPrefix } = await import('@lockstep/config/internal');
  const prefix = folderPrefix(given);
  return { prefix, key: schemaKeyStart + prefix };
}

/** Escapes control characters, which a terminal would interpret. The JSON value stays the same. */
function escapeControlChars(json: string): string {
  return json.replace(
    /(?![\t\r\n])[\p{Cc}\p{Bidi_Control}]/gu,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function noSchemaError(prefix: string): Error {
  return new Error(
    `${printableText(prefix)} has no schema; run "lockstep schema list" to see which prefixes have one`,
  );
}
