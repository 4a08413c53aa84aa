import type { ByteString, LeaseId } from '@lockstep/client/protocol';

/**
 * In the log, a `flag` takes its own byte, while all of a message's `bit`s share one. Other
 * encodings treat them the same.
 */
export type FieldKind =
  | 'bytes'
  | 'text'
  | 'texts'
  | 'count'
  | 'flag'
  | 'bit'
  | 'lease'
  | 'choice'
  | 'message'
  | 'messages';

export interface Field<Value> {
  readonly kind: FieldKind;
  /** The number of the field in etcd's protobuf message; 0 if only Lockstep has the field. */
  readonly number: number;
  /** The value of a field that is missing. */
  readonly empty: Value;
  /** The values of a `choice`, in the order used by etcd's enum and by the log. */
  readonly words: readonly string[];
  /** The schema of the nested message, for fields of kind `message` or `messages`. */
  readonly inner: Message<object> | undefined;
  /** The cluster version that added the field to the log and snapshots. */
  readonly since: number;
  /** True if a cluster below that version drops the field instead of rejecting the command. */
  readonly isDispensable: boolean;
}

interface NamedField extends Field<unknown> {
  readonly name: string;
}

type Fields<Value> = { readonly [Name in keyof Value]: Field<Value[Name]> };

function field<Value>(kind: FieldKind, number: number, empty: Value): Field<Value> {
  return { kind, number, empty, words: [], inner: undefined, since: 1, isDispensable: false };
}

export const bytes = (number = 0): Field<ByteString> => field('bytes', number, '' as ByteString);
/** Declares a string field for a name or an ID. It has no protobuf encoding. */
export const text = (): Field<string> => field('text', 0, '');
export const texts = (): Field<readonly string[]> => field('texts', 0, []);
export const count = (number = 0): Field<number> => field('count', number, 0);
export const flag = (number = 0): Field<boolean> => field('flag', number, false);
export const bit = (number: number): Field<boolean> => field('bit', number, false);
export const lease = (number: number): Field<LeaseId> => field('lease', number, '0');

/** Declares an enum field. The first value is the default. */
export function choice<const Word extends string>(
  number: number,
  ...words: readonly [Word, ...Word[]]
): Field<Word> {
  return { ...field<Word>('choice', number, words[0]), words };
}

/** A message that may be missing. */
export function optional<Value extends object>(
  number: number,
  inner: Message<Value>,
): Field<Value | undefined> {
  return { ...field<Value | undefined>('message', number, undefined), inner };
}

/** A message that counts as empty if it is missing. */
export function required<Value extends object>(
  number: number,
  inner: Message<Value>,
): Field<Value> {
  return { ...field('message', number, inner.empty), inner };
}

export function list<Value extends object>(
  number: number,
  inner: Message<Value>,
): Field<readonly Value[]> {
  return { ...field<readonly Value[]>('messages', number, []), inner };
}

/**
 * Makes a missing field undefined, for cases where 0 is a meaningful value. The log can't encode
 * such a field.
 */
export function withoutDefault<Value>(field: Field<Value>): Field<Value | undefined> {
  return { ...field, empty: undefined };
}

/**
 * Marks a field as added in cluster version `version`. A command that sets the field requires that
 * version.
 */
export function since<Value>(version: number, added: Field<Value>): Field<Value> {
  return { ...added, since: version };
}

/** Like {@link since}, but a cluster below that version runs the command without the field. */
export function ignoredBelow<Value>(version: number, added: Field<Value>): Field<Value> {
  return { ...since(version, added), isDispensable: true };
}

/** The value type that a {@link Message} describes. */
export type Infer<Described> = Described extends Message<infer Value> ? Readonly<Value> : never;

/**
 * The single definition of a message. Its type and its log (`log-codec.ts`), protobuf and JSON
 * encodings are all derived from its fields.
 */
export class Message<Value extends object> {
  readonly shape: Fields<Value>;
  /** The fields in the order in which the log stores them, with `bit` fields last. */
  readonly fields: readonly NamedField[];
  /** Sorted by protobuf field number. */
  readonly byNumber: readonly NamedField[];
  /** Indexed by protobuf field number. */
  readonly numbered: readonly (NamedField | undefined)[];
  /**
   * A message with all default values. Copying it is several times faster than building a new
   * object.
   */
  readonly empty: Value;
  /** The lowest cluster version that supports every field. */
  readonly version: number;
  readonly #fieldsAt: (readonly NamedField[])[] = [];

  constructor(shape: Fields<Value>) {
    this.shape = shape;
    const fields = Object.entries<Field<unknown>>(shape).map(([name, each]) => ({ name, ...each }));
    this.fields = [
      ...fields.filter(({ kind }) => kind !== 'bit'),
      ...fields.filter(({ kind }) => kind === 'bit'),
    ];
    this.byNumber = fields
      .filter(({ number }) => number > 0)
      .sort((one, other) => one.number - other.number);
    const last = Math.max(0, ...fields.map(({ number }) => number));
    this.numbered = Array.from({ length: last + 1 }, (_, number) =>
      this.byNumber.find((each) => each.number === number),
    );
    this.empty = asLiteral(
      Object.fromEntries(fields.map(({ name, empty }) => [name, empty])),
    ) as Value;
    this.version = Math.max(1, ...fields.map((each) => each.since));
  }

  /** Returns the fields that the log has at a cluster version. */
  fieldsAt(version: number): readonly NamedField[] {
    if (version >= this.version) return this.fields;
    let fields = this.#fieldsAt[version];
    if (fields === undefined) {
      fields = this.fields.filter((each) => each.since <= version);
      this.#fieldsAt[version] = fields;
    }
    return fields;
  }

  /**
   * Returns the cluster version that a message needs because of its fields.
   * @param available dispensable fields of later versions need nothing.
   */
  versionOf(message: Value, available: number): number {
    if (this.version === 1) return 1;
    const values = message as Readonly<Record<string, unknown>>;
    let version = 1;
    for (const { name, empty, since: added, isDispensable } of this.fields) {
      const isDropped = isDispensable && added > available;
      if (added > version && !isDropped && values[name] !== empty) version = added;
    }
    return version;
  }

  /**
   * Returns a message with the given fields and defaults for the rest.
   * @param params validated protocol params. Call-level params are ignored.
   * @param converted fields that are represented differently in the params.
   */
  of(params: { readonly [Name in keyof Value]?: unknown }, converted?: Partial<Value>): Value {
    const message = { ...this.empty } as Record<string, unknown>;
    const values: Readonly<Record<string, unknown>> = params;
    for (const name in values) {
      const value = values[name];
      if (value !== undefined && Object.hasOwn(this.shape, name)) message[name] = value;
    }
    return (converted === undefined ? message : Object.assign(message, converted)) as Value;
  }
}

/**
 * Returns a copy whose fields V8 stores inline, as for an object literal. Fields added one by one
 * take 25% more memory, which matters with millions of keys.
 */
export function asLiteral(message: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const copy = JSON.parse(JSON.stringify(message, (_, value) => value ?? null));
  for (const name in message) copy[name] = message[name];
  return copy;
}
