import { jsonText } from '@lockstep/client/internal';
import { shapeName } from '@lockstep/client/internal/protocol';
import {
  type AgedLayer,
  emptyShape,
  isOfDocument,
  layeredDocument,
  type Shape,
  shapeOf,
} from '@lockstep/config/internal';
import { bytesOfText, compareBytes } from '../bytes.ts';
import { printable, textOf } from '../printable.ts';
import { remediable } from '../remedies.ts';
import { isUnsafeVariable, toEnvName } from './dotenv.ts';
import { type ExportedFolder, readFolder } from './exported-folder.ts';
import type { DocumentFormat } from './formats.ts';
import { byAge, isValue, type Layout, layeredValues, type NamedValue } from './named-value.ts';
import { formatYaml, quoteYamlString } from './yaml-writer.ts';

export { type ExportedFolder, readFolder, type Shape, shapeOf, toEnvName };

interface WritablePairs {
  readonly pairs: readonly Pair[];
  readonly problems: readonly string[];
}

interface Pair {
  readonly key: Uint8Array;
  /** The sort key for flat files: the key without its folder prefix. */
  readonly order: Uint8Array;
  readonly name: string;
  readonly value: string;
  readonly createRevision: number;
}

export interface FileOptions {
  readonly format: DocumentFormat;
  /** Write the name db/host as DB_HOST. */
  readonly upcase: boolean;
  /** Variables to allow in an env file even though a shell or runtime acts on them. */
  readonly permitted?: readonly string[] | undefined;
  /** Write objects, numbers and lists even if the keys do not come from a document. */
  readonly nested: boolean;
  /** The type metadata inherited from parent folders. */
  readonly outer?: Shape | undefined;
  /** Default values for missing names. */
  readonly defaults?: Pick<ExportedFolder, 'values' | 'outer'> | undefined;
  /** Returns the existing file's value for a name whose new value cannot be written. */
  readonly lastGood?: ((name: string) => string | undefined) | undefined;
  /** Says why a value was left out. Default: the error's message. */
  readonly explain?: ((error: Error) => string) | undefined;
}

/** A value or name that the format cannot hold. */
class FormatError extends Error {}

/**
 * Renders a file with every value that the format can represent, and reports the rest as problems.
 */
export function renderedFile(
  file: string,
  values: readonly NamedValue[],
  options: FileOptions,
): Layout {
  const { format, nested, outer, defaults } = options;
  const all = [...values, ...(defaults?.values ?? [])];
  const shapes = all.flatMap(({ name, value }) =>
    // Even invalid type metadata marks the folder as a document.
    name === shapeName ? [shapeOf(textOf(value)) ?? emptyShape] : [],
  );
  const isDescribed = [outer, defaults?.outer, ...shapes].some(isOfDocument);
  const isDocument = format !== 'env' && (nested || isDescribed);
  const layers = isDocument
    ? [values, defaults?.values ?? []]
    : layeredValues(values.filter(isValue), defaults?.values.filter(isValue) ?? []);
  const [own, below] = layers.map((some) => writablePairs(some, options)) as [
    WritablePairs,
    WritablePairs,
  ];
  const problems = [...own.problems, ...below.problems];
  let text: string;
  if (!isDocument) {
    const names = new Set(own.pairs.map(({ name }) => name));
    const pairs = [...own.pairs, ...below.pairs.filter(({ name }) => !names.has(name))];
    text = formatFlatFile(
      pairs.sort((one, other) => compareBytes(one.order, other.order)),
      format,
    );
  } else {
    const { document, shape, displaced } = layeredDocument(
      layerOf(own, outer),
      defaults && layerOf(below, defaults.outer),
    );
    text =
      format === 'json'
        ? `${jsonText(document, shape.indent)}\n`
        : formatYaml(document, shape.plainNames);
    for (const name of displaced)
      problems.push(`cannot write ${name}: it conflicts with another key or is nested too deeply`);
  }
  return { files: new Map([[file, bytesOfText(text)]]), problems };
}

function layerOf({ pairs }: WritablePairs, outer: Shape | undefined): AgedLayer {
  const revisions = new Map(pairs.map(({ name, createRevision }) => [name, createRevision]));
  return {
    values: new Map(pairs.map(({ name, value }) => [name, value])),
    outer,
    createRevisionOf: (name) => revisions.get(name) ?? 0,
  };
}

/**
 * Returns the pairs that the format can represent, and a problem for each of the rest. If two keys
 * map to the same name in the file, the older one wins.
 */
function writablePairs(values: readonly NamedValue[], options: FileOptions): WritablePairs {
  const problems: string[] = [];
  const pairs = new Map<string, Pair>();
  const isFlat = options.format === 'env';
  for (const named of values.toSorted(byAge)) {
    try {
      const pair = textPair(named);
      const written = isFlat ? variableName(pair.name, options) : pair.name;
      if (isFlat) formatEnvValue(pair.value);
      const other = pairs.get(written);
      if (other !== undefined) {
        throw new FormatError(`${printable(other.key)} also maps to ${written}`);
      }
      pairs.set(written, { ...pair, name: written });
    } catch (error) {
      if (!(error instanceof FormatError)) throw error;
      const old = lastGoodPair(named, options);
      const isKept = old !== undefined && !pairs.has(old.name);
      if (isKept) pairs.set(old.name, old);
      const kept = isKept ? '; the file keeps the previous value' : '';
      const why = options.explain?.(error) ?? error.message;
      problems.push(`cannot write ${printable(named.key)} to the file: ${why}${kept}`);
    }
  }
  const inOrder = [...pairs.values()].sort((a, b) => compareBytes(a.key, b.key));
  return { pairs: inOrder, problems };
}

function lastGoodPair(
  { key, name, createRevision }: NamedValue,
  { format, upcase, lastGood }: FileOptions,
): Pair | undefined {
  if (name === undefined) return undefined;
  const written = format === 'env' && upcase ? toEnvName(name) : name;
  const value = lastGood?.(written);
  if (value === undefined) return undefined;
  // Validate the previous value too, because someone else may have written the existing file.
  if (format === 'env' && !(isVariable(written) && quoteEnvValue(value) !== undefined))
    return undefined;
  return { key, order: bytesOfText(name), name: written, value, createRevision };
}

function textPair({ key, name, value, createRevision }: NamedValue): Pair {
  const text = textOf(value);
  if (name === undefined) throw new FormatError('the key is not valid UTF-8');
  if (text === undefined) throw new FormatError('the value is not valid UTF-8');
  return { key, order: bytesOfText(name), name, value: text, createRevision };
}

function formatFlatFile(pairs: readonly Pair[], format: DocumentFormat): string {
  const rows = pairs.map(lineFormatters[format]);
  if (format === 'json') return rows.length === 0 ? '{}\n' : `{\n${rows.join(',\n')}\n}\n`;
  if (format === 'yaml' && rows.length === 0) return '{}\n';
  return rows.map((row) => `${row}\n`).join('');
}

const lineFormatters: Readonly<Record<DocumentFormat, (pair: Pair) => string>> = {
  json: ({ name, value }) => `  ${JSON.stringify(name)}: ${JSON.stringify(value)}`,
  yaml: ({ name, value }) => {
    const key = quoteYamlString(name);
    // Use YAML's explicit `? key` syntax for long keys, because implicit keys are limited to 1024
    // characters.
    return `${key.length > 1_000 ? `? ${key}\n` : key}: ${quoteYamlString(value)}`;
  },
  env: ({ name, value }) => `${name}=${formatEnvValue(value)}`,
};

function isVariable(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name);
}

function variableName(name: string, { upcase, permitted }: FileOptions): string {
  const variable = upcase ? toEnvName(name) : name;
  if (isUnsafeVariable(variable) && !permitted?.includes(variable))
    throw remediable(FormatError, `${variable} affects how shells or programs run`, {
      kind: 'permit-variable',
      variable,
    });
  if (isVariable(variable)) return variable;
  const fault = `"${printable(bytesOfText(variable))}" is not a valid environment variable name`;
  throw upcase ? new FormatError(fault) : remediable(FormatError, fault, { kind: 'upcase' });
}

/**
 * Quotes a value so that shells and dotenv libraries read it the same way. Those libraries don't
 * support escaped quotes, read CRLF as LF, and treat a backslash before the closing quote as an
 * escape.
 */
function quoteEnvValue(value: string): string | undefined {
  // Leave simple values unquoted, because Docker and kubectl treat quotes as part of the value.
  if (/^[\w./:@-]+$/.test(value)) return value;
  if (!/['\r]|\\$/.test(value)) return `'${value}'`;
  return /["$`\\\r]/.test(value) ? undefined : `"${value}"`;
}

function formatEnvValue(value: string): string {
  if (value.includes('\0'))
    throw new FormatError('an environment variable cannot contain a NUL byte');
  const text = quoteEnvValue(value);
  if (text !== undefined) return text;
  throw remediable(
    FormatError,
    'shells and dotenv libraries interpret its quotes, backslashes or carriage returns differently',
    { kind: 'use-json' },
  );
}
