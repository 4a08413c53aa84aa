import { DecodeError, invalid } from '../errors/errors.ts';
import { warn } from '../options/warnings.ts';
import {
  describeRejection,
  type FieldPath,
  listOf,
  pathsOf,
  type Rejection,
} from '../space/schema-issues.ts';
import { type StandardSchema, type Validation, validate } from '../space/standard-schema.ts';
import type { CacheFile } from './cache-file.ts';
import { copyOf, frozen } from './plain-data.ts';
import { type Donor, type Replacement, repairDocument, upToArray } from './repair-document.ts';

/** The document that the store holds, before the schema ran. */
export interface StoredDocument {
  readonly text: string;
  /** False if it has no keys, or one of its folders has been emptied. */
  readonly isIntact: boolean;
  /** Returns the key that holds a field, or would hold it. */
  keyOf(path: FieldPath): string;
}

/** The cache file's document or the fallback. */
interface Substitute<Value> extends Donor {
  readonly kind: 'substitute';
  readonly value: Value;
}

/**
 * Where the value in use came from. A document moves only forward through these kinds, and can
 * start at any of them:
 *
 *     substitute -> repaired -> store
 */
type Source<Value> =
  | Substitute<Value>
  /** An invalid stored document, with its rejected keys replaced. */
  | (Donor & { readonly kind: 'repaired'; readonly value: Value })
  /** The last valid stored document. */
  | { readonly kind: 'store'; readonly value: Value; readonly text: string };

/** Decides which value a document has, and warns when that is not what the store holds. */
export class ValidValue<Value> {
  readonly #folder: string;
  readonly #schema: StandardSchema<Value> | undefined;
  /** In order of preference. */
  readonly #substitutes: Substitute<Value>[] = [];
  #source: Source<Value> | undefined;
  /** Set while the schema rejects the stored document, so that each problem causes one warning. */
  #rejected: { readonly text: string; readonly problem: string } | undefined;

  /** @throws InvalidError if the fallback is invalid. */
  constructor(folder: string, schema: StandardSchema<Value> | undefined, fallback: unknown) {
    this.#folder = folder;
    this.#schema = schema;
    const rejected = fallback === undefined ? undefined : this.#prefer('its fallback', fallback);
    if (rejected === undefined) return;
    throw invalid(
      `LiveDocument.open(): the schema rejects the fallback: ${rejected}; write it as the folder would store it, before defaults and transforms`,
    );
  }

  /** Makes the latest saved document that the schema accepts the first choice. */
  load(file: CacheFile): void {
    if (file.saved === undefined) return;
    const { document, emptied } = file.saved;
    if (emptied !== undefined && this.#prefer('its cache file', emptied) === undefined) return;
    const rejected = this.#prefer('its cache file', document);
    if (rejected !== undefined) file.ignore(`the schema rejects ${rejected}`);
  }

  /** The cache file's document or the fallback, while the whole value comes from there. */
  get substitute(): { readonly name: string; readonly value: Value } | undefined {
    return this.#source?.kind === 'substitute' ? this.#source : undefined;
  }

  get hasSchema(): boolean {
    return this.#schema !== undefined;
  }

  /** Whether the schema rejects the latest stored document. */
  get isRejected(): boolean {
    return this.#rejected !== undefined;
  }

  /**
   * Returns the value to use while the store holds this document.
   * @throws DecodeError if it is invalid and there is nothing to use instead.
   */
  update(stored: StoredDocument): Value {
    const { text } = stored;
    const source = this.#source;
    if (source !== undefined && this.#rejected?.text === text) return source.value;
    const isUnchanged = source?.kind === 'store' && source.text === text;
    const result: Validation<Value> = isUnchanged ? source : this.#validate(JSON.parse(text));
    if (result.issues !== undefined) return this.#reject(stored, result);
    this.#rejected = undefined;
    this.#source = isUnchanged ? source : { kind: 'store', text, value: frozen(result.value) };
    return this.#source.value;
  }

  /**
   * Puts a substitute ahead of the others. Returns what the schema rejects instead, if anything.
   */
  #prefer(name: string, given: unknown): string | undefined {
    const input = copyOf(given);
    const result = this.#validate(given);
    if (result.issues !== undefined) return describeRejection(result, input);
    this.#source = { kind: 'substitute', name, input, value: frozen(result.value) };
    this.#substitutes.unshift(this.#source);
    return undefined;
  }

  #reject(stored: StoredDocument, rejection: Rejection): Value {
    const document: unknown = JSON.parse(stored.text);
    const keyOf = (path: FieldPath): string => stored.keyOf(upToArray(document, path));
    const nameOf = (path: FieldPath): string => JSON.stringify(keyOf(path));
    const reason = `the schema rejects ${describeRejection(rejection, document, nameOf)}`;
    const before = this.#source;
    if (before === undefined) {
      const key = keyOf(pathsOf(rejection.issues)[0] ?? []);
      throw new DecodeError(reason, { key, cause: rejection.issues });
    }
    // Only a document that has never had a valid stored value is repaired.
    const donors = before.kind === 'repaired' ? [before, ...this.#substitutes] : this.#substitutes;
    const repair =
      before.kind === 'store' || !stored.isIntact
        ? undefined
        : repairDocument(document, donors, (input) => this.#validate(input));
    const source: Source<Value> =
      repair === undefined
        ? before
        : {
            kind: 'repaired',
            name: 'its previous value',
            input: repair.input,
            value: frozen(repair.value),
          };
    const message =
      repair === undefined
        ? `is ${describeKept(before)} because ${reason}`
        : `is using only the valid keys because ${reason}; ${describeReplacements(repair.replacements, nameOf)}`;
    const problem = repair === undefined ? message : reason;
    if (problem !== this.#rejected?.problem)
      warn(`LiveDocument for "${this.#folder}" ${message}`, 'LOCKSTEP_INVALID_DOCUMENT');
    this.#rejected = { text: stored.text, problem };
    this.#source = source;
    return source.value;
  }

  #validate(input: unknown): Validation<Value> {
    return this.#schema === undefined ? { value: input as Value } : validate(this.#schema, input);
  }
}

function describeKept(source: Source<unknown>): string {
  return source.kind === 'substitute'
    ? `using ${source.name} for every setting`
    : 'keeping its last valid value';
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
