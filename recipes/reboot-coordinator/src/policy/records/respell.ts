/** Converts values between the code's names and the spellings that are stored or documented. */
import { isObject } from '@lockstep/client/internal/base';

/** For each of the code's string values, its other spelling. */
type Words = Readonly<Record<string, string>>;

interface FieldSpelling {
  readonly name?: string;
  /** For a field that holds an object, or a list of objects. */
  readonly fields?: Spellings;
  readonly words?: Words;
}

/** For each field that is spelled differently, its other name or more details. */
export interface Spellings {
  readonly [field: string]: string | FieldSpelling;
}

export type Respelled<Value, Table> = Value extends readonly unknown[]
  ? { [At in keyof Value]: Respelled<Value[At], Table> }
  : Value extends object
    ? {
        [Field in keyof Value as NameIn<EntryOf<Table, Field>, Field>]: ValueIn<
          EntryOf<Table, Field>,
          Value[Field]
        >;
      }
    : Value;

type EntryOf<Table, Key> = Key extends keyof Table ? Table[Key] : undefined;
type NameIn<Entry, Field> = Entry extends string
  ? Entry
  : Entry extends { name: infer Name extends string }
    ? Name
    : Field;
type ValueIn<Entry, Value> = Entry extends { fields: infer Table }
  ? Respelled<Value, Table>
  : Entry extends { words: infer Table }
    ? WordIn<Table, Value>
    : Value;
type WordIn<Table, Word> = Word extends keyof Table ? Table[Word] : Word;

/** Returns a copy with the other spellings. Other fields and the order of fields are preserved. */
export function respell<Value, Table extends Spellings>(
  value: Value,
  table: Table,
): Respelled<Value, Table> {
  return convert(value, table) as Respelled<Value, Table>;
}

export function respellWord(word: string, words: Words): string {
  return entryOf(words, word) ?? word;
}

function convert(value: unknown, table: Spellings): unknown {
  if (Array.isArray(value)) return value.map((one) => convert(one, table));
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([field, inner]) => {
      const entry = entryOf(table, field) ?? field;
      if (typeof entry === 'string') return [entry, inner];
      const { name = field, fields, words } = entry;
      if (words !== undefined && typeof inner === 'string')
        return [name, respellWord(inner, words)];
      return [name, fields === undefined ? inner : convert(inner, fields)];
    }),
  );
}

/**
 * Returns a table of field names that converts in both directions. Because it swaps the names, an
 * unknown stored field that has one of the code's names is neither mistaken for that field nor lost.
 */
export function bothWays<Table extends Spellings>(table: Table): Table {
  const pairs = Object.entries(table).flatMap(([field, entry]) => {
    const { name = field, fields }: FieldSpelling =
      typeof entry === 'string' ? { name: entry } : entry;
    const inner = fields && { fields: bothWays(fields) };
    return [
      [field, { name, ...inner }],
      [name, { name: field, ...inner }],
    ];
  });
  return Object.fromEntries(pairs);
}

function entryOf<Entry>(table: Readonly<Record<string, Entry>>, key: string): Entry | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined;
}
