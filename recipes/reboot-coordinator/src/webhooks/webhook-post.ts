import { proxyFor } from '@lockstep/client/internal/node';
import { httpRequest, isSuccess, reasonOf } from '../system/http-request.ts';
import type { Notification } from './notification.ts';
import { webhookBody } from './webhook-body.ts';

/** Sends one message. Returns undefined if the receiver accepted it. Never rejects. */
export type Post = (
  url: URL,
  message: Notification,
  signal: AbortSignal,
) => Promise<PostFailure | undefined>;

/**
 * The cap on `Retry-After`, which Discord's unversioned API reports in milliseconds rather than
 * seconds.
 */
const retryAfterMsMax = 60_000;

export const httpPost: Post = async (url, message, signal) => {
  try {
    const response = await httpRequest(url, {
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(webhookBody(url, message)),
      signal,
      connect: proxyFor(url.href)?.connect,
    });
    response.destroy();
    if (isSuccess(response)) return undefined;
    const { statusCode: status = 0 } = response;
    // Don't retry redirects or most 4xx errors. We never follow a redirect, because the operator
    // has not configured its target.
    const isPermanent = status < 500 && ![408, 425, 429].includes(status);
    const retryAfterMs = parseRetryAfter(response.headers['retry-after']);
    return { why: `status ${status}`, isPermanent, retryAfterMs };
  } catch (error) {
    return { why: reasonOf(error), isPermanent: false };
  }
};

export interface PostFailure {
  readonly why: string;
  readonly isPermanent: boolean;
  readonly retryAfterMs?: number | undefined;
}

/** Parses seconds or a date, capped at a minute so that a bad header can't hold up messages. */
function parseRetryAfter(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  const seconds = Number(header);
  const ms = Number.isNaN(seconds) ? Date.parse(header) - Date.now() : seconds * 1_000;
  return ms > 0 ? Math.min(ms, retryAfterMsMax) : undefined;
}
