import type { Client } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal';
import { ifValid } from '../policy/policy-error.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import type { TokenRejection } from '../policy/records/record-types.ts';
import { readRejection } from '../policy/records/record-validators.ts';

export interface RejectionRecorderOptions {
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  readonly onTrouble: (message: string) => void;
  /** Returns the members' time. */
  readonly now: () => number;
}

/** How long a record outlasts the last rejection. Zincati asks again about every five minutes. */
const ttlSeconds = 15 * 60;
const writeEveryMs = 60_000;

/**
 * Records that FleetLock clients lack a token, which raises an incident. Anyone can cause a
 * rejection, so each declared group has one record, which is rewritten only once a minute and
 * contains nothing that the client chose.
 */
export class RejectionRecorder {
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #onTrouble: (message: string) => void;
  readonly #now: () => number;
  readonly #written = new Map<string, { readonly at: number; readonly groupHasToken: boolean }>();

  constructor(client: Client, { fleet, onTrouble, now }: RejectionRecorderOptions) {
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#onTrouble = onTrouble;
    this.#now = now;
  }

  /** Never rejects. @param group a declared group. */
  async record(
    group: string,
    { from, groupHasToken }: Omit<TokenRejection, 'since'>,
  ): Promise<void> {
    const at = this.#client.clock.now();
    const last = this.#written.get(group);
    if (last?.groupHasToken === groupHasToken && at < last.at + writeEveryMs) return;
    this.#written.set(group, { at, groupHasToken });
    const key = this.#keys.rejection(group);
    try {
      const kv = await this.#client.get(key);
      const before = kv && ifValid(() => readRejection(kv.value));
      const since = before?.groupHasToken === groupHasToken ? before.since : this.#now();
      const { id: lease } = await this.#client.leases.grant({ ttl: ttlSeconds });
      const rejection: TokenRejection = { since, from, groupHasToken };
      await this.#client.put(key, JSON.stringify(rejection), { lease });
    } catch (error) {
      this.#onTrouble(
        `cannot record that a FleetLock client of group ${group} was rejected: ${messageOf(error)}`,
      );
    }
  }
}
