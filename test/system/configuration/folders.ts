import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@lockstep/client';
import { lockstep, type Outcome } from '../../support/command.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

/** Runs commands at a store. Each case has a prefix of its own. */
export class Folders {
  readonly client: Client;
  readonly #address: string;
  readonly #directory = temporaryDirectory();
  #count = 0;

  constructor(address: string) {
    this.#address = address;
    this.client = new Client({ endpoints: address, learnEndpoints: false });
  }

  fresh(): string {
    return `case-${++this.#count}/`;
  }

  run(...words: string[]): Promise<Outcome> {
    return lockstep(words, { env: { LOCKSTEP_ENDPOINTS: this.#address } });
  }

  /** Returns what a command that must succeed prints. */
  async succeed(...words: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.run(...words);
    assert.equal(exitCode, 0, `${words.join(' ')}: ${stderr}`);
    return `${stdout}`;
  }

  file(format: string, text: string): string {
    const path = join(this.#directory, `${++this.#count}.${format}`);
    writeFileSync(path, text);
    return path;
  }

  import(document: unknown, prefix: string, ...flags: string[]): Promise<string> {
    return this.succeed(
      'import',
      this.file('json', JSON.stringify(document)),
      prefix,
      '--yes',
      ...flags,
    );
  }

  /** Returns the file, which may lack keys that its format cannot hold. */
  async export(prefix: string, format: string): Promise<string> {
    return `${(await this.run('export', prefix, '--format', format)).stdout}`;
  }

  async document(prefix: string): Promise<Record<string, unknown>> {
    return JSON.parse(await this.succeed('export', prefix));
  }

  /** Returns the revision of each key. */
  async revisions(prefix: string): Promise<Record<string, number>> {
    const { kvs } = await this.client.range({ prefix }, { keysOnly: true });
    return Object.fromEntries(kvs.map(({ key, modRevision }) => [key, modRevision]));
  }

  async revision(): Promise<number> {
    return (await this.client.range({ key: 'any' })).header.revision;
  }
}
