/**
 * Records in the store whether the messages to a webhook arrive, because nobody reads the sender's
 * log.
 */
import { createHash } from 'node:crypto';
import type { CallOptions, Client } from '@lockstep/client';
import { ifValid } from '../policy/policy-error.ts';
import type { FleetKeys } from '../policy/records/keys.ts';
import type { DeliveryFailure } from '../policy/records/record-types.ts';
import { readUndelivered } from '../policy/records/record-validators.ts';
import { recordText } from '../store/fleet-feed.ts';
import { ignoreDenied } from '../store/webhook-urls.ts';
import { oneLine } from '../system/format-text.ts';
import type { PostFailure } from './webhook-post.ts';

/** A URL may contain a secret, so only its hash is used in keys. */
export function hashOf({ href }: URL): string {
  return createHash('sha256').update(href).digest('hex').slice(0, 16);
}

export class DeliveryRecord {
  readonly #client: Client;
  readonly #key: string;
  readonly #to: string;

  constructor(client: Client, keys: FleetKeys, url: URL) {
    this.#client = client;
    this.#key = keys.undelivered(hashOf(url));
    this.#to = url.origin;
  }

  async read(call: CallOptions = {}): Promise<DeliveryFailure | undefined> {
    const kv = await this.#client.get(this.#key, call).catch(ignoreDenied);
    return kv ? ifValid(() => readUndelivered(recordText(kv))) : undefined;
  }

  /**
   * Records a failed delivery.
   * @param from the name of this process.
   */
  async failed(fault: PostFailure, from: string, call: CallOptions = {}): Promise<void> {
    const was = await this.read(call);
    const { since = this.#client.clock.wall() } = was ?? {};
    const why = oneLine(fault.why, 200);
    const record: DeliveryFailure = {
      to: this.#to,
      from,
      since,
      why,
      isDropped: fault.isPermanent,
    };
    const text = JSON.stringify(record);
    if (text !== JSON.stringify(was))
      await this.#client.put(this.#key, text, call).catch(ignoreDenied);
  }

  async arrived(call: CallOptions = {}): Promise<void> {
    await this.#client.delete(this.#key, call).catch(ignoreDenied);
  }
}
