/**
 * The webhooks that coordinators send notifications to. The URLs are secret, so only their origins
 * are displayed.
 */
import { type CallOptions, type Client, DeniedError, op } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import type { FleetKeys } from '../policy/records/keys.ts';
import type { FleetStore } from './fleet-store.ts';

export interface StoredWebhooks {
  readonly urls: readonly string[];
  /** The revision at which they were set. */
  readonly revision: number;
}

/** The maximum number of webhooks per fleet. Each needs its own election and watch. */
const webhooksMax = 10;

/** @throws InvalidError when the record is invalid, or any client error. */
export async function readWebhooks(
  client: Client,
  keys: FleetKeys,
  call: CallOptions,
): Promise<StoredWebhooks> {
  const kv = await client.get(keys.webhooks, call);
  if (kv === undefined) return { urls: [], revision: 0 };
  try {
    return { urls: checkedWebhooks(JSON.parse(kv.value)), revision: kv.modRevision };
  } catch {
    throw invalid(
      `${keys.webhooks} is not a list of URLs; set the webhooks again, or run: lockstep reboot fleet set --no-notify`,
    );
  }
}

/** @throws InvalidError when a URL is invalid, or any client error. */
export async function writeWebhooks(
  store: FleetStore,
  { urls: given, by }: { readonly urls: readonly string[]; readonly by: string },
  call: CallOptions,
): Promise<void> {
  const { client, keys, clock } = store;
  const urls = checkedWebhooks(given);
  const reason = `notify ${urls.map(maskedUrl).join(', ') || 'nobody'}`;
  const change =
    urls.length === 0 ? op.delete(keys.webhooks) : op.put(keys.webhooks, JSON.stringify(urls));
  const row = store.historyRow({ kind: 'fleet set', at: clock.now(), by, reason });
  await client.txn({ success: [change, row] }, call);
  // Delivery failures for the old URLs no longer matter, and the next message will test the new
  // ones.
  await client.delete({ prefix: keys.allUndelivered }, call).catch(ignoreDenied);
}

/**
 * Swallows a permission error, because a custom role may lack access to the delivery failure
 * records.
 */
export function ignoreDenied(error: unknown): void {
  if (!(error instanceof DeniedError)) throw error;
}

function checkedWebhooks(urls: readonly string[]): string[] {
  const all = [...new Set(urls.map((url) => webhookUrl(url).href))];
  if (all.length > webhooksMax) throw invalid(`a fleet can have at most ${webhooksMax} webhooks`);
  return all;
}

export function maskedUrl(url: string): string {
  return `${new URL(url).origin}/…`;
}

/** Parses a webhook URL. @throws InvalidError unless it is HTTP or HTTPS without credentials. */
export function webhookUrl(text: string): URL {
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    throw invalid(
      `${JSON.stringify(text)} is not a valid URL; expected something like https://hooks.example/reboots`,
    );
  }
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw invalid(
      `the webhook URL${url.host && ` for ${url.host}`} must start with http:// or https://, not ${url.protocol}//`,
    );
  }
  if (url.username !== '' || url.password !== '') {
    throw invalid(
      'a webhook URL must not contain a username or password; put the secret in the path or query string',
    );
  }
  return url;
}
