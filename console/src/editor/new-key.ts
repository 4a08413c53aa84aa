import { ConflictError } from '@lockstep/client';
import {
  type ByteString,
  bytesFromText,
  schemaKeyStart,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { failureText } from '../page/failure-text.ts';
import { parseValue, type ValueFormat } from '../values/value-format.ts';
import type { KeyWriter } from './key-writer.ts';
import { unsavedWarning } from './open-key.ts';

export class NewKey {
  key: string;
  text = '';
  /** The value format that the user selected, if any. */
  chosenForm: ValueFormat | undefined;
  readonly #writer: KeyWriter;
  /** The unusual key that the user has been warned about. */
  #warnedKey: string | undefined;
  readonly #changed: () => void;
  #isBusy = false;
  #keyFault: string | undefined;
  #valueFault: string | undefined;
  #fault: string | undefined;

  constructor(writer: KeyWriter, folder: ByteString, changed: () => void) {
    this.#writer = writer;
    this.key = textFromBytes(folder) ?? '';
    this.#changed = changed;
  }

  /**
   * The value's format. Unless the user selected one, text that starts like JSON is treated as
   * JSON.
   */
  get form(): ValueFormat {
    return this.chosenForm ?? (/^\s*[[{]/.test(this.text) ? 'json' : 'text');
  }

  get isDirty(): boolean {
    return this.text !== '' || this.#isBusy;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  get keyFault(): string | undefined {
    return this.#keyFault;
  }

  get valueFault(): string | undefined {
    return this.#valueFault;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  type(input: Partial<Pick<NewKey, 'key' | 'text' | 'chosenForm'>>): void {
    if (!this.#isBusy) Object.assign(this, input);
    if (input.key !== undefined) {
      this.#keyFault = undefined;
      this.#warnedKey = undefined;
    }
    this.#valueFault = undefined;
    this.#fault = undefined;
    this.#changed();
  }

  remind(): void {
    this.#fault = unsavedWarning;
    this.#changed();
  }

  /** Resolves with the new key, or undefined if it could not be created. Never rejects. */
  async create(): Promise<ByteString | undefined> {
    const key = bytesFromText(this.key);
    const typed = parseValue(this.text, this.form, undefined);
    const doubt = doubtAbout(this.key);
    this.#fault = undefined;
    this.#keyFault = undefined;
    this.#valueFault = 'fault' in typed ? typed.fault : undefined;
    if (this.key === '') this.#keyFault = 'The key cannot be empty.';
    else if (key === undefined) this.#keyFault = 'This key contains an invalid Unicode character.';
    else if (doubt !== undefined && this.#warnedKey !== this.key) {
      this.#warnedKey = this.key;
      this.#keyFault = `${doubt} If that is intentional, select Create again.`;
    }
    if (key === undefined || 'fault' in typed || this.#keyFault !== undefined || this.#isBusy) {
      this.#changed();
      return undefined;
    }
    this.#isBusy = true;
    this.#changed();
    try {
      await this.#writer.write({
        key,
        seen: undefined,
        value: typed.bytes,
        outcome: 'was created',
      });
      this.text = '';
      return key;
    } catch (error) {
      if (error instanceof ConflictError) {
        this.#keyFault = 'This key already exists. Nothing was changed.';
      } else this.#fault = failureText(error, 'create this key');
      return undefined;
    } finally {
      this.#isBusy = false;
      this.#changed();
    }
  }
}

/** Returns why a valid key is probably a mistake. */
function doubtAbout(key: string): string | undefined {
  if (key.endsWith('/') && !key.startsWith(schemaKeyStart))
    return 'This key has no name after its last "/".';
  if (/(?:^|\/)\s|\s(?:\/|$)/.test(key)) return 'Part of this key starts or ends with a space.';
  return undefined;
}
