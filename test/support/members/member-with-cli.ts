import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { Client } from '@lockstep/client';
import { type RunningMember, startMember } from '@lockstep/server';
import { lockstep, type Outcome } from '../command.ts';

/**
 * A member in this process for the tests of a `describe`, and the `lockstep` command with this
 * member as endpoint.
 */
export class MemberWithCli {
  readonly #dataDir = mkdtempSync(join(tmpdir(), 'lockstep-commanded-'));
  #member: RunningMember | undefined;
  #client: Client | undefined;
  #names = 0;

  /**
   * Starts the member before the first test and stops it after the last; must be constructed in a
   * `describe`.
   */
  constructor() {
    before(async () => {
      const files = { dataDir: this.#dataDir, walSegmentBytes: 1024 * 1024 };
      this.#member = await startMember({ ...files, listen: '127.0.0.1:0' });
      this.#client = new Client({ endpoints: this.#member.clientAddress });
      await this.#client.put('ready', '');
    });
    after(async () => {
      await this.#client?.close();
      await this.#member?.close();
      rmSync(this.#dataDir, { recursive: true, force: true });
    });
  }

  get client(): Client {
    if (this.#client === undefined)
      throw new Error('the member runs only during the tests of its describe block');
    return this.#client;
  }

  get env(): Readonly<Record<string, string>> {
    return { LOCKSTEP_ENDPOINTS: this.#member?.clientAddress ?? '' };
  }

  at = (...args: string[]): Promise<Outcome> => lockstep(args, { env: this.env });

  newName(what: string): string {
    return `${what}-${++this.#names}`;
  }
}
