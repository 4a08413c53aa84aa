import { readFileSync, statSync } from 'node:fs';
import { listed } from '@lockstep/editing';
import { DocumentError, type DocumentFormat, formatOf } from '@lockstep/editing/names';
import { DocumentFile } from '@lockstep/editing/read';
import { printable, printableText } from '../output/printable.ts';
import { folderPrefix } from '../shell/arguments.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { warn } from '../shell/io.ts';
import { type ApplyOptions, apply, checkApplyOptions, shellWord } from './apply.ts';
import { Directory } from './directory.ts';

export interface ImportOptions extends ApplyOptions {
  readonly format?: DocumentFormat;
  readonly delete?: boolean;
  readonly hidden?: boolean;
  readonly trimNewline?: boolean;
}

/** `import PATH PREFIX`: makes keys equal to the files of a directory, or to the content of one file. */
export async function importFiles(
  context: Context,
  path: string,
  prefix: string,
  options: ImportOptions,
): Promise<number> {
  checkApplyOptions(context, 'import', options);
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const below = folderPrefix(prefix);
  return isFile
    ? importDocument(context, path, below, options)
    : importDirectory(context, path, below, options);
}

async function importDocument(
  context: Context,
  path: string,
  prefix: string,
  options: ImportOptions,
): Promise<number> {
  for (const [flag, given] of [
    ['--hidden', options.hidden],
    ['--trim-newline', options.trimNewline],
  ] as const) {
    if (given === true)
      throw new UsageError(`${flag} is only for directories, and ${path} is a file`);
  }
  const { format = formatOf(path), delete: deletes = false } = options;
  if (format === undefined) {
    throw new UsageError(
      `the name of ${path} does not tell its format: set --format, or write the file to one key with "lockstep put KEY < FILE"`,
    );
  }
  const document = await DocumentFile.read(readFileSync(path), format, prefix).catch(
    (error: unknown) => {
      if (!(error instanceof DocumentError)) throw error;
      throw new UsageError(`nothing was written: ${path}, ${printableText(error.message)}`);
    },
  );
  if (deletes && document.isEmpty) throw deletesAll(path, 'values');
  if (document.isEmpty) warn(context.io, `${path} has no values`);
  if (format === 'env' && document.hasReferences) {
    warn(context.io, 'references to other variables are stored as text, and not replaced');
  }
  if (document.hasComments) warn(context.io, 'comments are not stored');
  return apply(context, options, (client) => ({
    ...document.comparison(client, deletes),
    revertOperands: [shellWord(prefix)],
  }));
}

async function importDirectory(
  context: Context,
  path: string,
  prefix: string,
  options: ImportOptions,
): Promise<number> {
  const { delete: deletes = false, hidden = false, trimNewline = false } = options;
  if (options.format !== undefined)
    throw new UsageError(`--format is for a file, and not for ${path}`);
  const directory = new Directory(path, prefix, { hidden, trimNewline });
  if (directory.skipped.length > 0) {
    const names = directory.skipped.map(printableText);
    warn(context.io, `skipped ${listed(names, ', ')}`);
  }
  if (deletes && directory.fileCount === 0) {
    throw deletesAll(path, 'files');
  }
  return apply(context, options, () => ({
    selectors: [{ prefix }],
    revertOperands: [shellWord(prefix)],
    target: directory,
    includes: ({ type, current }) => {
      if (type !== 'delete') return true;
      if (!deletes) return false;
      const reason = directory.keepReason(current.keyBytes);
      if (reason !== undefined) warn(context.io, `kept ${printable(current.keyBytes)}: ${reason}`);
      return reason === undefined;
    },
  }));
}

function deletesAll(path: string, what: string): UsageError {
  return new UsageError(
    `${path} has no ${what}, and --delete would delete all keys; to do that: lockstep del PREFIX --prefix`,
  );
}
