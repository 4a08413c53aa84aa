import { type Client, KeyExistsError } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  bytesFromText,
  textFromBytes,
} from '@lockstep/client/protocol';
import { failureText } from '../page/wording.ts';
import { parse, type ValueForm } from '../values/value-form.ts';
import { unsaved } from './open-key.ts';

export class NewKey {
  key: string;
  text = '';
  form: ValueForm = 'text';
  readonly #client: Client;
  readonly #changed: () => void;
  #isBusy = false;
  #keyFault: string | undefined;
  #valueFault: string | undefined;
  #fault: string | undefined;

  constructor(client: Client, folder: ByteString, changed: () => void) {
    this.#client = client;
    this.key = textFromBytes(folder) ?? '';
    this.#changed = changed;
  }

  get isDirty(): boolean {
    return this.text !== '';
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

  remind(): void {
    this.#fault = unsaved;
    this.#changed();
  }

  /** Resolves with the new key, or undefined if it could not be created. Never rejects. */
  async create(): Promise<ByteString | undefined> {
    const key = bytesFromText(this.key);
    const typed = parse(this.text, this.form, undefined);
    this.#fault = undefined;
    this.#keyFault = undefined;
    this.#valueFault = 'fault' in typed ? typed.fault : undefined;
    if (this.key === '') this.#keyFault = 'A key has at least one character.';
    else if (key === undefined) this.#keyFault = 'This key contains an incomplete character.';
    if (key === undefined || 'fault' in typed || this.#keyFault !== undefined || this.#isBusy) {
      this.#changed();
      return undefined;
    }
    this.#isBusy = true;
    this.#changed();
    try {
      await this.#client.create(this.key, arrayFromBytes(typed.bytes));
      this.text = '';
      return key;
    } catch (error) {
      if (error instanceof KeyExistsError) {
        this.#keyFault = 'This key exists already. Nothing was changed.';
      } else this.#fault = failureText(error, 'create this key');
      return undefined;
    } finally {
      this.#isBusy = false;
      this.#changed();
    }
  }
}
