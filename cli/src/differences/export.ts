import { realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { folderPrefix } from '@lockstep/client/internal';
import { isValue } from '@lockstep/editing';
import { type DocumentFormat, formatOf } from '@lockstep/editing/formats';
import { readFolder, renderedFile } from '@lockstep/editing/write';
import { replaceFile } from '../files/atomic-file.ts';
import { printableText } from '../output/printable.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { print, warn } from '../shell/io.ts';

export interface ExportOptions {
  readonly format?: DocumentFormat;
  readonly upcase?: boolean;
}

/** `export PREFIX [FILE]`: writes the document that the keys of a folder make up. */
export async function exportFolder(
  context: Context,
  given: string,
  path: string | undefined,
  options: ExportOptions,
): Promise<number> {
  const { io, output } = context;
  if (output !== 'simple')
    throw new UsageError(`"export" does not support --output ${output}; use --format`);
  const file = path === '-' ? undefined : path;
  const { format = file === undefined ? 'json' : formatOf(file), upcase = false } = options;
  if (format === undefined)
    throw new UsageError(
      `the name of ${file} does not tell its format: set --format to json, yaml or env`,
    );
  if (upcase && format !== 'env') throw new UsageError('--upcase requires --format env');
  const before = file === undefined ? undefined : statSync(file, { throwIfNoEntry: false });
  if (before?.isFile() === false)
    throw new UsageError(`${file} is not a regular file; without a file, the document is printed`);
  const prefix = folderPrefix(given);
  const { values, outer, doubt } = await withClient(context, (client) =>
    readFolder(client, { prefix }),
  );
  if (!values.some(isValue))
    throw new UsageError(`no key without a lease begins with "${printableText(prefix)}"`);
  const { files, problems } = renderedFile('', values, { format, upcase, nested: true, outer });
  const content = files.get('') ?? new Uint8Array();
  if (file === undefined) await print(io, content);
  else if (before !== undefined && problems.length > 0) warn(io, `${file} stays as it is`);
  // A new file may hold secrets.
  else
    await replaceFile(before === undefined ? resolve(file) : realpathSync(file), content, {
      before,
      mode: before?.mode ?? 0o600,
    });
  if (doubt !== undefined && format !== 'env') warn(io, doubt);
  for (const problem of problems) warn(io, problem);
  return problems.length === 0 ? exitCodes.ok : exitCodes.refused;
}
