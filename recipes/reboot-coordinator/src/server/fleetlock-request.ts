import type { IncomingMessage } from 'node:http';
import { isObject } from '@lockstep/client/internal';

export type ParseResult<Value> = { readonly value: Value } | { readonly refusal: FleetLockRefusal };

export interface FleetLockRefusal {
  readonly status: number;
  /**
   * The error kind in the response body. It is also a metric label, so keep the set of values
   * small.
   */
  readonly kind: string;
  readonly value: string;
}

export type FleetLockEndpoint = 'pre-reboot' | 'steady-state';

export interface FleetLockParams {
  readonly id: string;
  readonly group: string;
}

export const bodyBytesMax = 64 * 1024;

function refuse(status: number, kind: string, value: string): { refusal: FleetLockRefusal } {
  return { refusal: { status, kind, value } };
}

/**
 * Parses the path of a request. Repeated slashes are treated as one, because clients append
 * `/v1/...` to a URL that may end with a slash.
 */
export function parseEndpoint(url: string, basePath: string): FleetLockEndpoint | undefined {
  // Proxies may send an absolute URL.
  const path = (url.replace(/^https?:\/\/[^/?]*/i, '').split('?')[0] ?? '').replace(/\/{2,}/g, '/');
  const base = `/${basePath}/`.replace(/\/{2,}/g, '/');
  if (!path.startsWith(base)) return undefined;
  const rest = path.slice(base.length);
  if (rest === 'v1/pre-reboot') return 'pre-reboot';
  return rest === 'v1/steady-state' ? 'steady-state' : undefined;
}

/** Reads a body of at most 64 KiB. Never rejects. */
export function readBody(request: IncomingMessage, withinMs: number): Promise<ParseResult<Buffer>> {
  const tooLarge = refuse(
    413,
    'body_too_large',
    `the body is larger than ${bodyBytesMax} bytes; send only {"client_params":{"id":...,"group":...}}`,
  );
  if (Number(request.headers['content-length'] ?? 0) > bodyBytesMax)
    return Promise.resolve(tooLarge);
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const end = (read: ParseResult<Buffer>): void => {
      clearTimeout(timer);
      request.off('data', onData).off('end', onEnd).off('close', onClose);
      resolve(read);
    };
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > bodyBytesMax) end(tooLarge);
      else chunks.push(chunk);
    };
    const onEnd = (): void => end({ value: Buffer.concat(chunks) });
    const onClose = (): void =>
      end(refuse(400, 'body_cut', 'the connection closed before the end of the body'));
    const onTimeout = (): void =>
      end(refuse(408, 'body_timeout', `the body did not arrive within ${withinMs / 1000} s`));
    const timer = setTimeout(onTimeout, withinMs);
    request.on('data', onData).once('end', onEnd).once('close', onClose);
  });
}

export function parseParams(body: Buffer): ParseResult<FleetLockParams> {
  let document: unknown;
  try {
    document = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
  } catch {
    return refuse(400, 'malformed_json', `the body is not valid JSON; send ${expectedBody}`);
  }
  if (!isObject(document)) {
    return refuse(400, 'not_an_object', `the body is not a JSON object; send ${expectedBody}`);
  }
  const { client_params: params } = document;
  if (!isObject(params)) {
    return refuse(
      400,
      'missing_client_params',
      `the "client_params" object is missing; send ${expectedBody}`,
    );
  }
  const { id, group } = params;
  if (typeof id !== 'string' || id === '') {
    return refuse(
      400,
      'bad_id',
      `client_params.id must be a non-empty string, not ${showValue(id)}`,
    );
  }
  if (typeof group !== 'string' || !/^[a-zA-Z0-9.-]+$/.test(group)) {
    return refuse(
      400,
      'bad_group',
      `client_params.group must consist of letters, digits, "." and "-", not ${showValue(group)}`,
    );
  }
  return { value: { id, group } };
}

const expectedBody = '{"client_params":{"id":"<host ID>","group":"<group>"}}';

function showValue(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > 80 ? `${text.slice(0, 80)}...` : text;
}
