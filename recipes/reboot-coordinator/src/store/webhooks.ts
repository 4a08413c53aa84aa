/** The webhooks to which the coordinators send messages. A URL is a secret, so people see only its origin. */
import { type CallOptions, type Client, DeniedError, op } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import type { FleetKeys } from '../policy/records/keys.ts';
import type { FleetStore } from './fleet-store.ts';

export interface StoredWebhooks {
  readonly urls: readonly string[];
  /** The revision at which they were set. */
  readonly revision: number;
}

/** Each has an election and a watch of its own. */
const webhooksMax = 10;

/** @throws InvalidError when the record is invalid, or any error of a call. */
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

/** @throws InvalidError when a URL is invalid, or any error of a call. */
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
  // What failed for an earlier URL is of no use any more. The next message tries these.
  await client.delete({ prefix: keys.allUndelivered }, call).catch(unlessDenied);
}

/** A role of a user's own may lack the right to the records of undelivered messages. */
export function unlessDenied(error: unknown): void {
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

/** @throws InvalidError. */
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
