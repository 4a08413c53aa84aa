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

/** The keys of a folder as a file, as `lockstep export` writes it. */
export class Export {
  readonly folder: string;
  format: DocumentFormat = 'json';
  /** For `.env`: write the name db/host as DB_HOST. */
  upcase = true;
  /** Whether the user has asked to see a file with secrets. */
  showsSecrets = false;
  readonly #client: Client;
  readonly #changed: () => void;
  #stop = new AbortController();
  #file: ExportedFile | undefined;
  #error: unknown;

  constructor(client: Client, folder: string, changed: () => void) {
    this.folder = folder;
    this.#client = client;
    this.#changed = changed;
    void this.update();
  }

  /** The file as of the last {@link update}, for the preview. */
  get file(): ExportedFile | undefined {
    return this.#file;
  }

  get fault(): string | undefined {
    return this.#error === undefined
      ? undefined
      : failureText(this.#error, 'read all keys in this folder');
  }

  get canRetry(): boolean {
    return isOutage(this.#error);
  }

  /**
   * Reads the folder again, and resolves with the file. Resolves with undefined after an error, or
   * if a later call has taken over.
   */
  async update(): Promise<ExportedFile | undefined> {
    this.#stop.abort();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    this.#changed();
    const { file, error } = await this.#read(signal).then(
      (file) => ({ file, error: undefined }),
      (error: unknown) => ({ file: undefined, error }),
    );
    if (signal.aborted) return undefined;
    this.#file = file;
    this.#error = error;
    this.#changed();
    return file;
  }

  async #read(signal: AbortSignal): Promise<ExportedFile> {
    const { folder, format, upcase } = this;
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
  signal: AbortSignal,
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
