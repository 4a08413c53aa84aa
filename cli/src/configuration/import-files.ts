import { createReadStream } from 'node:fs';
import { DocumentError, folderPrefix, foldersAbove } from '@lockstep/client/internal';
import { noLease } from '@lockstep/client/protocol';
import { listed } from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { DocumentFile, fileBytesMax } from '@lockstep/editing/read';
import {
  type Context,
  printable,
  printableText,
  textOf,
  UsageError,
  warn,
} from '../shell/index.ts';
import { apply } from './apply.ts';
import type { ApplyOptions } from './apply-options.ts';
import { Directory } from './directory.ts';

interface Source {
  readonly path: string;
  readonly prefix: string;
  /** Whether keys are deleted that the source does not have. */
  readonly deletes: boolean;
}

export async function importDocument(
  context: Context,
  { path, prefix, deletes }: Source,
  format: DocumentFormat | undefined,
  options: ApplyOptions,
): Promise<number> {
  if (format === undefined) {
    throw new UsageError(
      `the name of ${path} does not tell its format: set --format to json, yaml or env, or write the file to one key with "lockstep put KEY < FILE"`,
    );
  }
  const name = path === '-' ? 'the input' : path;
  const refuse = (error: unknown): never => {
    if (!(error instanceof DocumentError)) throw error;
    // The reason may quote the line.
    const why = options.keysOnly
      ? error.message.replace(
          /^(line \d+): .*/s,
          '$1 cannot be stored; without --keys-only, the reason is printed',
        )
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
  if (deletes && document.isEmpty) throw deletesAll(name, 'values');
  if (document.isEmpty) warn(context.io, `${name} has no values`);
  for (const note of document.notes) warn(context.io, printableText(note));
  return apply(context, options, (client, note) =>
    document.comparison(client, deletes, note).catch(refuse),
  );
}

/** Stops soon after the limit, which the reader of the format then reports. */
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
  { path, prefix: given, deletes }: Source,
  reading: ConstructorParameters<typeof Directory>[2],
  options: ApplyOptions,
): Promise<number> {
  const prefix = folderPrefix(given);
  const directory = new Directory(path, prefix, reading);
  if (directory.skipped.length > 0) {
    const names = directory.skipped.map(printableText);
    warn(context.io, `skipped ${listed(names, ', ')}`);
  }
  if (deletes && directory.fileCount === 0) {
    throw deletesAll(path, 'files');
  }
  return apply(context, options, async (client, note) => {
    const stored = new Set<string>();
    for await (const { keyBytes } of deletes ? client.scan({ prefix }, { keysOnly: true }) : []) {
      const name = textOf(keyBytes)?.slice(prefix.length) ?? '';
      for (const one of [name, ...foldersAbove(name)]) stored.add(one);
    }
    return {
      selectors: [{ prefix }],
      target: directory,
      includes: ({ type, current }) => {
        if (type !== 'delete') return true;
        if (!deletes || current.lease !== noLease) return false;
        const reason = directory.keepReason(current.keyBytes, stored);
        if (reason !== undefined) note(`kept ${printable(current.keyBytes)}: ${reason}`);
        return reason === undefined;
      },
    };
  });
}

function deletesAll(path: string, what: string): UsageError {
  return new UsageError(
    `${path} has no ${what}, and --delete would delete all keys; to do that: lockstep del PREFIX --prefix`,
  );
}
