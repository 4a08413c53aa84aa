import { realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { folderPrefix } from '@lockstep/config/internal';
import { isValue } from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { readFolder, renderedFile } from '@lockstep/editing/write';
import { replaceSharedFile } from '../framework/atomic-file.ts';
import {
  type Context,
  exitCodes,
  print,
  printableText,
  UsageError,
  warn,
  withClient,
} from '../framework/index.ts';
import type { EnvChoices } from './env-format-options.ts';

/** Exports a folder's keys as one document, to a file or to standard output. */
export async function exportFolder(
  context: Context,
  given: string,
  file: string | undefined,
  { format, ...choices }: EnvChoices & { readonly format: DocumentFormat },
): Promise<number> {
  const { io } = context;
  const before = file === undefined ? undefined : statSync(file, { throwIfNoEntry: false });
  if (before?.isFile() === false)
    throw new UsageError(
      `${file} is not a regular file; omit the file to print the document instead`,
    );
  const prefix = folderPrefix(given);
  const { values, outer, typeDoubt } = await withClient(context, (client) =>
    readFolder(client, { prefix }),
  );
  if (!values.some(isValue))
    throw new UsageError(
      `no keys to export under "${printableText(prefix)}" (keys owned by running programs are skipped)`,
    );
  if (typeDoubt !== undefined && format !== 'env')
    throw new Error(`nothing was exported: ${typeDoubt}`);
  const { files, problems } = renderedFile('', values, { format, ...choices, nested: true, outer });
  const content = files.get('') ?? new Uint8Array();
  if (file === undefined) await print(io, content);
  else if (before !== undefined && problems.length > 0) warn(io, `${file} was left unchanged`);
  else
    await replaceSharedFile(before === undefined ? resolve(file) : realpathSync(file), content, {
      before,
    });
  for (const problem of problems) warn(io, problem);
  return problems.length === 0 ? exitCodes.ok : exitCodes.refused;
}
