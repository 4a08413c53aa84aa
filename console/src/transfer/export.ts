import type { Client, KeyValue } from '@lockstep/client';
import { describedFolder } from '@lockstep/client/internal/protocol';
import type { DocumentFormat } from '@lockstep/editing/formats';
import { type ExportedFolder, readFolder, renderedFile, toEnvName } from '@lockstep/editing/write';
import { isInternal } from '../keys/key-index.ts';
import { bytesOf, bytesText, failureText, nameText } from '../page/format.ts';
import { maskedValue } from '../values/mask-secrets.ts';
import { withConsoleAdvice } from './remedies.ts';

/** The size of the largest file that the page imports or exports. */
export const fileBytesMax = 16 * 1024 * 1024;

export interface ExportedFile {
  readonly name: string;
  readonly text: string;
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
  readonly #changed: () => void;
  readonly #stop = new AbortController();
  readonly #values: Promise<ExportedFolder>;
  #file: ExportedFile | undefined;
  #fault: string | undefined;
  #secrets = 0;

  constructor(client: Client, folder: string, changed: () => void) {
    this.folder = folder;
    this.#changed = changed;
    this.#values = valuesIn(client, folder, this.#stop.signal, ({ wireKey, wireValue }) => {
      if (maskedValue(bytesOf(wireValue), bytesOf(wireKey)).secrets.length > 0) this.#secrets++;
    });
    this.update();
  }

  get file(): ExportedFile | undefined {
    return this.#file;
  }

  /** The number of values in the file that look like secrets, or contain one. */
  get secrets(): number {
    return this.#secrets;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Regenerates the file after the options change. */
  update(): void {
    this.#render()
      .catch((error: unknown) => {
        this.#fault = failureText(error, 'read all keys in this folder');
      })
      .finally(this.#changed);
  }

  close(): void {
    this.#stop.abort();
  }

  async #render(): Promise<void> {
    const { values, outer, typeDoubt } = await this.#values;
    const { format, upcase } = this;
    this.#file = undefined;
    this.#fault = undefined;
    if (typeDoubt !== undefined && format !== 'env') throw new Error(typeDoubt);
    const name = `${this.folder.split('/').at(-2) || 'keys'}.${format}`;
    const explain = (error: Error): string => withConsoleAdvice(error).message;
    const options = { format, upcase, nested: true, outer, explain };
    const { files, problems } = renderedFile(name, values, options);
    const text = new TextDecoder().decode(files.get(name));
    const garbled = format === 'env' && upcase ? garbledNames(values) : [];
    this.#file = { name, text, problems: [...problems, ...garbled] };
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
