import { join } from 'node:path';
import { textOf } from '../../system/host-files.ts';
import { writeSmallFile } from '../../system/small-file.ts';

const path = '/run/lockstep-image';

/** A line of text that outlasts a restart of the agent, but not a reboot. */
export class BootNote {
  readonly #root: string;
  readonly #isDryRun: boolean;
  #text: string | undefined;

  constructor(root: string, isDryRun: boolean) {
    this.#root = root;
    this.#isDryRun = isDryRun;
  }

  async read(): Promise<string> {
    this.#text ??= await textOf(this.#root, path);
    return this.#text;
  }

  /** Never rejects. If the file can't be written, the text lasts as long as this process. */
  async write(text: string): Promise<void> {
    if (text === (await this.read())) return;
    this.#text = text;
    if (!this.#isDryRun) await writeSmallFile(join(this.#root, path), text).catch(() => {});
  }
}
