import type { Client, KeyValue } from '@lockstep/client';
import { describedFolder } from '@lockstep/client/internal/protocol';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { type ExportedFolder, readFolder, renderedFile, toEnvName } from '@lockstep/editing/write';
import { isInternal } from '../keys/key-index.ts';
import { failureText, isOutage } from '../page/failure-text.ts';
import { bytesOf, nameText } from '../page/previews.ts';
import { bytesText } from '../page/quantities.ts';
import { maskedValue } from '../values/mask-secrets.ts';
import { withConsoleAdvice } from './remedies.ts';

/** The size of the largest file that the page imports or exports. */
export const fileBytesMax = 16 * 1024 * 1024;

export interface ExportedFile {
  readonly name: string;
  readonly text: string;
  /** The number of values that look like secrets, or contain one. */
  readonly secrets: number;
  /** A sentence for each key or name that the format cannot hold. */
  readonly problems: readonly string[];
}

interface ExportChoices {
  readonly format: DocumentFormat;
  /** For `.env`: write the name db/host as DB_HOST. */
  readonly upcase: boolean;
}

/** The keys of a folder as a file, as `lockstep export` writes it. */
export class Export {
  readonly folder: string;
  /** Whether the user has asked to see a file with secrets. */
  showsSecrets = false;
  readonly #client: Client;
  readonly #changed: () => void;
  #choices: ExportChoices = { format: 'json', upcase: true };
  /** Aborts when the preview is for other choices, or the dialog is closed. */
  #previewing = new AbortController();
  #file: ExportedFile | undefined;
  #error: unknown;
  #reads = 0;

  constructor(client: Client, folder: string, changed: () => void) {
    this.folder = folder;
    this.#client = client;
    this.#changed = changed;
    this.choose({});
  }

  get choices(): ExportChoices {
    return this.#choices;
  }

  /** The file as of the last read, for the preview. */
  get file(): ExportedFile | undefined {
    return this.#file;
  }

  get isReading(): boolean {
    return this.#reads > 0;
  }

  get fault(): string | undefined {
    return this.#error === undefined ? undefined : exportFailureText(this.#error);
  }

  get canDownload(): boolean {
    return this.#file !== undefined || isOutage(this.#error);
  }

  choose(choices: Partial<ExportChoices>): void {
    this.#previewing.abort();
    this.#previewing = new AbortController();
    this.#choices = { ...this.#choices, ...choices };
    this.#file = undefined;
    this.#refresh(this.#previewing.signal).catch(() => {}); // The dialog shows the error.
  }

  /**
   * Reads the folder again, with the present choices even if the user then changes them.
   * @returns undefined after an error that the dialog shows.
   * @throws Error if the dialog no longer can.
   */
  current(): Promise<ExportedFile | undefined> {
    const { signal: replaced } = this.#previewing;
    return this.#refresh(undefined).catch((error: unknown) => {
      if (replaced.aborted) throw new Error(`Nothing was downloaded. ${exportFailureText(error)}`);
      return undefined;
    });
  }

  close(): void {
    this.#previewing.abort();
  }

  /** Reads the file, and shows it or the error, unless the preview has been replaced by then. */
  async #refresh(signal: AbortSignal | undefined): Promise<ExportedFile> {
    const { signal: replaced } = this.#previewing;
    this.#error = undefined;
    this.#reads++;
    this.#changed();
    try {
      const file = await this.#read(signal);
      if (!replaced.aborted) this.#file = file;
      return file;
    } catch (error) {
      if (!replaced.aborted) this.#error = error;
      throw error;
    } finally {
      this.#reads--;
      this.#changed();
    }
  }

  async #read(signal: AbortSignal | undefined): Promise<ExportedFile> {
    const { folder } = this;
    const { format, upcase } = this.#choices;
    let secrets = 0;
    const count = ({ wireKey, wireValue }: KeyValue): void => {
      if (maskedValue(bytesOf(wireValue), bytesOf(wireKey)).secrets.length > 0) secrets++;
    };
    const { values, outer, typeDoubt } = await valuesIn(this.#client, folder, signal, count);
    if (typeDoubt !== undefined && format !== 'env') throw new Error(typeDoubt);
    const name = `${folder.split('/').at(-2) || 'keys'}.${format}`;
    const explain = (error: Error): string => withConsoleAdvice(error).message;
    const options = { format, upcase, nested: true, outer, explain };
    const { files, problems } = renderedFile(name, values, options);
    const text = new TextDecoder().decode(files.get(name));
    const garbled = format === 'env' && upcase ? garbledNames(values) : [];
    return { name, text, secrets, problems: [...problems, ...garbled] };
  }
}

function exportFailureText(error: unknown): string {
  return failureText(error, 'read all keys in this folder');
}

function garbledNames(values: ExportedFolder['values']): string[] {
  return values.flatMap(({ name = '' }) =>
    /[^\0-\x7f]/.test(name) && describedFolder(name) === undefined
      ? `the name ${nameText(name)} becomes ${toEnvName(name)}, because variable names must be ASCII`
      : [],
  );
}

async function valuesIn(
  client: Client,
  prefix: string,
  signal: AbortSignal | undefined,
  taken: (kv: KeyValue) => void,
): Promise<ExportedFolder> {
  let bytes = 0;
  const onKey = (kv: KeyValue): void => {
    bytes += kv.keyBytes.length + kv.valueBytes.length;
    if (!isInternal(kv)) taken(kv);
    if (bytes <= fileBytesMax) return;
    throw new Error(
      `this folder is larger than ${bytesText(fileBytesMax)}; export it with "lockstep export PREFIX FILE"`,
    );
  };
  return readFolder(client, { prefix, signal, onKey });
}
