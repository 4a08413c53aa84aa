import { hostname } from 'node:os';
import type { Client } from '@lockstep/client';
import { LinkedController, systemClock } from '@lockstep/client/internal';
import { FleetKeys } from '../policy/records/keys.ts';
import { readWebhooks, webhookUrl } from '../store/webhook-urls.ts';
import { notificationOf } from './notification.ts';
import { DeliveryRecord } from './webhook-delivery-record.ts';
import { httpPost, type PostFailure } from './webhook-post.ts';

const answerMsMax = 15_000;

/** Sends a test message to a webhook. @returns why it was not accepted. @throws InvalidError */
export async function sendTrialMessage(url: string): Promise<string | undefined> {
  return (await postTestMessage(url))?.why;
}

/**
 * Sends a test message to each webhook that is new or failing, so that repeating the command sends
 * nothing. Records any failures.
 * @param set stores the webhooks.
 * @returns a message for each failure.
 */
export async function tryWebhooks(
  client: Client,
  urls: readonly string[],
  set: () => Promise<void>,
): Promise<string[]> {
  const keys = new FleetKeys();
  // Ignore errors, because the user may not have permission to read the stored webhooks.
  const stored = await readWebhooks(client, keys, {}).catch(() => undefined);
  const results = await Promise.all(
    urls.map(webhookUrl).map(async (url) => {
      const record = new DeliveryRecord(client, keys, url);
      const works = stored?.urls.includes(url.href) && (await record.read()) === undefined;
      return { url, record, fault: works ? undefined : await postTestMessage(url.href) };
    }),
  );
  await set();
  const texts: string[] = [];
  for (const { url, record, fault } of results) {
    if (fault === undefined) continue;
    await record.failed(fault, hostname());
    texts.push(`the webhook at ${url.origin} did not accept a test message (${fault.why})`);
  }
  return texts;
}

async function postTestMessage(url: string): Promise<PostFailure | undefined> {
  const entry = { kind: 'fleet set', at: Date.now(), by: hostname() } as const;
  const message = {
    ...notificationOf('reboot', `reboot.trial/${entry.at}`, entry),
    text: 'Test message: Lockstep will post fleet reboot notifications here',
  };
  const late = new LinkedController().abortAfter(systemClock, answerMsMax);
  return late.during((signal) => httpPost(webhookUrl(url), message, signal));
}
