import { DecodeError, type StandardSchema } from '@lockstep/client';
import {
  describeRejection,
  type FieldPath,
  invalid,
  listOf,
  pathsOf,
  type Rejection,
  type Validation,
  validate,
  warn,
  warnWithCause,
} from '@lockstep/client/internal';
import type { CacheFile, SavedDocument } from './cache-file.ts';
import { type MisspelledMap, type Validated, validateWithEmptyMaps } from './empty-maps.ts';
import { quoteRejected, withoutRounding } from './number-texts.ts';
import { copyOf, frozen } from './plain-data.ts';
import { type Donor, type Replacement, repairDocument, upToArray } from './repair-document.ts';

/** The document that the store holds, before the schema ran. */
export interface StoredDocument {
  readonly text: string;
  /** False if it has no keys, or one of its folders has been emptied. */
  readonly isIntact: boolean;
  /** True if the folder or its defaults folder has neither values nor type metadata. */
  readonly hasEmptyFolder: boolean;
  /** Returns the key that holds a field, or would hold it. */
  keyOf(path: FieldPath): string;
  /** Returns whether a field is the whole value of a key whose type no import has recorded. */
  isUntyped(path: FieldPath): boolean;
}

/**
 * Where the value in use came from. A document moves only forward through these kinds. With a
 * usable cache file, it starts at the last one.
 *
 *     fallback -> repaired -> store
 */
type Source<Value> =
  | (Donor & { readonly kind: 'fallback'; readonly value: Value })
  /** An invalid stored document, with its rejected keys taken from the fallback. */
  | (Donor & { readonly kind: 'repaired'; readonly value: Value })
  /** The last valid stored document. */
  | { readonly kind: 'store'; readonly value: Value; readonly text: string };

type Rejected = Rejection & Pick<Validated<unknown>, 'misspelled'>;

/** Decides which value a document has, and warns when that is not what the store holds. */
export class ValidValue<Value> {
  readonly #folder: string;
  readonly #schema: StandardSchema<Value> | undefined;
  readonly #fallback: Donor | undefined;
  #source: Source<Value> | undefined;
  /** The stored document that was validated last. */
  #latest: Pick<StoredDocument, 'text' | 'hasEmptyFolder'> | undefined;
  /** Set while the schema rejects that document, so that each problem causes one warning. */
  #problem: string | undefined;
  #rejectedKeys: readonly string[] = [];
  /** The fields of the value in use whose numbers JavaScript has rounded. */
  #rounded: readonly FieldPath[] = [];
  /** The keys with such numbers that a warning has named. */
  #roundedKeys: ReadonlySet<string> = new Set();

  /** @throws InvalidError if the fallback is invalid. */
  constructor(folder: string, schema: StandardSchema<Value> | undefined, fallback: unknown) {
    this.#folder = folder;
    this.#schema = schema;
    if (fallback === undefined) return;
    const input = copyOf(fallback);
    const result = this.#validate(fallback);
    if (result.issues !== undefined)
      throw invalid(
        `LiveDocument.open(): the schema rejects the fallback: ${describeRejection(result, input)}; write it as the folder would store it, before defaults and transforms`,
      );
    this.#fallback = { name: 'its fallback', input };
    this.#source = { kind: 'fallback', ...this.#fallback, value: frozen(result.value) };
  }

  /** Continues from the latest saved document that the schema accepts, or else ignores the file. */
  load(file: CacheFile): void {
    if (file.saved === undefined) return;
    const { document, emptied } = file.saved;
    if (emptied !== undefined && this.#adopt(emptied) === undefined) return;
    const rejection = this.#adopt(document);
    if (rejection === undefined) return;
    const reason = `the schema rejects ${describeRejection(rejection, JSON.parse(document))}`;
    file.ignore(decodeError(reason, rejection, (path) => this.#folder + path.join('/')));
  }

  /** Returns whether `load` would continue from this content. */
  accepts({ document, emptied }: SavedDocument): boolean {
    return [emptied, document].some((text) => text && !this.#validate(JSON.parse(text)).issues);
  }

  /** Holds the value in use. Undefined until there is one. */
  get current(): { readonly value: Value } | undefined {
    return this.#source;
  }

  /** The JSON of the last valid document, if this process or an earlier one has seen any. */
  get lastValid(): string | undefined {
    return this.#source?.kind === 'store' ? this.#source.text : undefined;
  }

  get hasSchema(): boolean {
    return this.#schema !== undefined;
  }

  /** Whether the schema rejects the latest stored document. */
  get isRejected(): boolean {
    return this.#problem !== undefined;
  }

  /** The keys that the schema rejects; undefined if it accepts the latest stored document. */
  get rejectedKeys(): readonly string[] | undefined {
    return this.isRejected ? this.#rejectedKeys : undefined;
  }

  /**
   * Returns the value to use while the store holds this document.
   * @throws DecodeError if it is invalid and there is nothing to use instead.
   */
  update(stored: StoredDocument): Value {
    const { text, hasEmptyFolder } = stored;
    if (text !== this.#latest?.text || hasEmptyFolder !== this.#latest.hasEmptyFolder) {
      // A deleted folder must not pass for a set of empty maps.
      const options = { addsEmptyMaps: !hasEmptyFolder };
      let [read, rejection] = [text, this.#adopt(text, options)];
      if (rejection !== undefined) {
        read = quoteRejected(text, this.#validate, stored.isUntyped);
        if (read !== text) rejection = this.#adopt(read, options);
      }
      if (rejection === undefined) this.#problem = undefined;
      else this.#reject({ ...stored, text: read }, rejection);
      // An import can give a quoted number its type without changing the text.
      this.#latest =
        read === text || rejection !== undefined ? { text, hasEmptyFolder } : undefined;
      this.#warnOfRounding(stored);
    }
    return (this.#source as Source<Value>).value;
  }

  /** Makes this the last valid document, unless the schema rejects it. */
  #adopt(given: string, { addsEmptyMaps = false } = {}): Rejected | undefined {
    if (given === this.lastValid) return undefined;
    const { text, result, misspelled }: Validated<Value> = addsEmptyMaps
      ? validateWithEmptyMaps(given, this.#validate)
      : { text: given, result: this.#validate(JSON.parse(given)) };
    if (result.issues !== undefined)
      return misspelled?.length ? { issues: result.issues, misspelled } : result;
    if (text === this.lastValid) return undefined;
    const { value, rounded } = withoutRounding(text, result, this.#validate);
    this.#source = { kind: 'store', text, value: frozen(value) };
    this.#rounded = rounded;
    return undefined;
  }

  #warnOfRounding({ keyOf }: StoredDocument): void {
    const keys = new Set(this.#rounded.map(keyOf));
    const added = [...keys].filter((key) => !this.#roundedKeys.has(key));
    this.#roundedKeys = keys;
    if (added.length > 0)
      warn(
        `LiveDocument cannot represent a number in ${listOf(added)}, which JavaScript rounds or turns into Infinity; to keep its digits, make the schema require a string`,
        'LOCKSTEP_INEXACT_NUMBER',
      );
  }

  #reject(stored: StoredDocument, rejection: Rejected): void {
    const document: unknown = JSON.parse(stored.text);
    const keyOf = (path: FieldPath): string => stored.keyOf(upToArray(document, path));
    const nameOf = (path: FieldPath): string => JSON.stringify(keyOf(path));
    const hint = describeTypos(rejection.misspelled ?? []);
    const reason = `the schema rejects ${describeRejection(rejection, document, nameOf)}${hint}`;
    const error = decodeError(reason, rejection, keyOf);
    const before = this.#source;
    if (before === undefined) throw error;
    const replacements = stored.isIntact ? this.#repair(stored.text) : undefined;
    const kept =
      before.kind === 'fallback'
        ? 'using its fallback for every setting'
        : 'keeping its last valid value';
    const message =
      replacements === undefined
        ? `is ${kept} because ${reason}`
        : `is using only the valid keys because ${reason}; ${describeReplacements(replacements, nameOf)}`;
    // A check on a whole section may fail for a new reason, which only its issue reveals.
    const problem = JSON.stringify([
      replacements === undefined ? message : reason,
      [...rejection.issues].map((issue) => issue.message),
    ]);
    if (problem !== this.#problem)
      warnWithCause(
        `LiveDocument for "${this.#folder}" ${message}`,
        'LOCKSTEP_INVALID_DOCUMENT',
        error,
      );
    this.#problem = problem;
    // A field inside a value, such as the name of a map's entry, is part of that value.
    this.#rejectedKeys = [...new Set(pathsOf(rejection.issues).map(keyOf))];
  }

  /** Combines the valid keys with the fallback, but only while no valid document is known. */
  #repair(text: string): readonly Replacement[] | undefined {
    const [source, fallback] = [this.#source, this.#fallback];
    if (fallback === undefined || source?.kind === 'store') return undefined;
    const donors = source?.kind === 'repaired' ? [source, fallback] : [fallback];
    const repair = repairDocument(JSON.parse(text), donors, this.#validate);
    if (repair === undefined) return undefined;
    const { input, replacements } = repair;
    const { value, rounded } = withoutRounding(text, repair, this.#validate);
    this.#rounded = rounded;
    this.#source = { kind: 'repaired', name: 'its previous value', input, value: frozen(value) };
    return replacements;
  }

  readonly #validate = (input: unknown): Validation<Value> =>
    this.#schema === undefined ? { value: input as Value } : validate(this.#schema, input);
}

function decodeError(
  reason: string,
  { issues }: Rejection,
  keyOf: StoredDocument['keyOf'],
): DecodeError {
  return new DecodeError(reason, { key: keyOf(pathsOf(issues)[0] ?? []), cause: issues });
}

function describeTypos(maps: readonly MisspelledMap[]): string {
  const hints = maps.map(({ path, typo }) => {
    const map = JSON.stringify(path.at(-1));
    return `${JSON.stringify(typo)} looks like a misspelling of ${map} (rename it; if it is intended, add it to the schema or set ${map} to {})`;
  });
  return hints.length === 0 ? '' : `; ${listOf(hints)}`;
}

function describeReplacements(
  replacements: readonly Replacement[],
  nameOf: (path: FieldPath) => string,
): string {
  const parts = [...new Set(replacements.map(({ donor }) => donor))].map((donor) => {
    const keys = listOf(
      replacements.flatMap((one) => (one.donor === donor ? nameOf(one.path) : [])),
    );
    return donor === undefined ? `treats ${keys} as unset` : `takes ${keys} from ${donor.name}`;
  });
  return `it ${parts.join(', and ')}`;
}
