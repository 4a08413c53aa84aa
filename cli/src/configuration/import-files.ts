import { createReadStream } from 'node:fs';
import type { Client } from '@lockstep/client';
import { limitsOf } from '@lockstep/client/internal';
import { noLease } from '@lockstep/client/internal/protocol';
import { DocumentError, folderPrefix, foldersAbove } from '@lockstep/config/internal';
import { type Comparison, shortList, withValues } from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { DocumentFile, fileBytesMax, type OtherKeys, QuotingError } from '@lockstep/editing/read';
import {
  type Context,
  printable,
  printableText,
  textOf,
  UsageError,
  warn,
} from '../framework/index.ts';
import { apply } from './apply-changes.ts';
import { type ApplyOptions, showsValues } from './apply-options.ts';
import { type DirectoryOptions, ImportDirectory } from './import-directory.ts';
import {
  importWithSchemaHint,
  isViolation,
  requireSchemas,
  schemaToSet,
} from './schema-commands.ts';

interface ImportSource {
  readonly path: string;
  readonly prefix: string;
  readonly others: OtherKeys;
  /** The file of a schema that is set in the same transaction. */
  readonly schema: string | undefined;
}

async function withSchema(
  client: Client,
  { prefix, schema }: ImportSource,
  comparison: Comparison,
): Promise<Comparison> {
  if (schema === undefined) return comparison;
  const { key, text } = await schemaToSet(prefix, schema);
  await requireSchemas(client);
  return withValues(comparison, new Map([[key, text]]));
}

export async function importDocument(
  context: Context,
  source: ImportSource,
  format: DocumentFormat | undefined,
  options: ApplyOptions,
): Promise<number> {
  const { path, prefix, others } = source;
  if (format === undefined) {
    throw new UsageError(
      `cannot infer the format of ${path} from its name: set --format to json, yaml or env, or store the file in a single key with "lockstep put KEY < FILE"`,
    );
  }
  const name = path === '-' ? 'the input' : path;
  const refuse = (error: unknown): never => {
    if (!(error instanceof DocumentError)) throw error;
    const remedy = options.keysOnly
      ? 'use --show-values instead of --keys-only'
      : 'add --show-values';
    const why =
      error instanceof QuotingError && !showsValues(options, context.io.stderr)
        ? `${error.withoutQuote}; for details, ${remedy}`
        : error.message;
    throw new UsageError(`nothing was written: ${name}, ${printableText(why)}`);
  };
  const bytes = await readAll(
    path === '-' ? context.io.stdin : createReadStream(path),
    fileBytesMax[format],
  );
  let document: DocumentFile;
  try {
    document = new DocumentFile(bytes, format, folderPrefix(prefix));
  } catch (error) {
    return refuse(error);
  }
  if (others === 'delete' && document.isEmpty) throw emptySourceError(name, 'values');
  if (document.isEmpty) warn(context.io, `${name} contains no values`);
  for (const note of document.notes) warn(context.io, printableText(note));
  return apply(context, options, async (client, note) =>
    withSchema(client, source, await document.comparison(client, others, note).catch(refuse)),
  ).catch((error: unknown) => {
    if (source.schema === undefined && isViolation(error)) warn(context.io, importWithSchemaHint);
    throw error;
  });
}

/**
 * Reads the input, but stops soon after `bytesMax`. The document parser then reports that it is too
 * large.
 */
async function readAll(
  input: AsyncIterable<Uint8Array | string>,
  bytesMax: number,
): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    bytes += chunk.length;
    chunks.push(Buffer.from(chunk));
    if (bytes > bytesMax) break;
  }
  return Buffer.concat(chunks);
}

export async function importDirectory(
  context: Context,
  source: ImportSource,
  reading: Omit<DirectoryOptions, 'capacity'>,
  options: ApplyOptions,
): Promise<number> {
  const { path } = source;
  const deletes = source.others === 'delete';
  const prefix = folderPrefix(source.prefix);
  return apply(context, options, async (client, note) => {
    const directory = new ImportDirectory(path, prefix, {
      ...reading,
      capacity: await limitsOf(client),
    });
    if (directory.skipped.length > 0) {
      const names = directory.skipped.map(printableText);
      warn(context.io, `skipped ${shortList(names, ', ')}`);
    }
    if (deletes && directory.fileCount === 0) {
      throw emptySourceError(path, 'files');
    }
    const stored = new Set<string>();
    for await (const { keyBytes } of deletes ? client.scan({ prefix }, { keysOnly: true }) : []) {
      const name = textOf(keyBytes)?.slice(prefix.length) ?? '';
      for (const one of [name, ...foldersAbove(name)]) stored.add(one);
    }
    return withSchema(client, source, {
      selectors: [{ prefix }],
      target: directory,
      includes: ({ type, current }) => {
        if (type !== 'delete') return true;
        if (!deletes || current.lease !== noLease) return false;
        const reason = directory.keepReason(current.keyBytes, stored);
        if (reason !== undefined) note(`kept ${printable(current.keyBytes)}: ${reason}`);
        return reason === undefined;
      },
    });
  });
}

function emptySourceError(path: string, what: string): UsageError {
  return new UsageError(
    `${path} contains no ${what}, so --delete would delete every key under the prefix; if that is what you want, run: lockstep del PREFIX --prefix`,
  );
}
