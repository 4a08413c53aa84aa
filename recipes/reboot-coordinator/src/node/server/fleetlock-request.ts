import type { IncomingMessage } from 'node:http';
import { isObject } from '../../policy/records/fields.ts';

export type Read<Value> = { readonly value: Value } | { readonly refusal: FleetLockRefusal };

export interface FleetLockRefusal {
  readonly status: number;
  /** Also a metric label, so the set must stay small. */
  readonly kind: string;
  readonly value: string;
}

export type FleetLockVerb = 'pre-reboot' | 'steady-state';

export interface FleetLockParams {
  readonly id: string;
  readonly group: string;
}

export const bodyBytesMax = 64 * 1024;

function refused(status: number, kind: string, value: string): { refusal: FleetLockRefusal } {
  return { refusal: { status, kind, value } };
}

/**
 * Parses the path of a request. Repeated slashes are treated as one, because clients append `/v1/...` to a URL that may
 * end with a slash.
 */
export function verbIn(url: string, basePath: string): FleetLockVerb | undefined {
  // Proxies may send an absolute URL.
  const path = (url.replace(/^https?:\/\/[^/?]*/i, '').split('?')[0] ?? '').replace(/\/{2,}/g, '/');
  const base = `/${basePath}/`.replace(/\/{2,}/g, '/');
  if (!path.startsWith(base)) return undefined;
  const rest = path.slice(base.length);
  if (rest === 'v1/pre-reboot') return 'pre-reboot';
  return rest === 'v1/steady-state' ? 'steady-state' : undefined;
}

/** Reads a body of at most 64 KiB. Never rejects. */
export function readBody(request: IncomingMessage, withinMs: number): Promise<Read<Buffer>> {
  const tooLarge = refused(
    413,
    'body_too_large',
    `the body is larger than ${bodyBytesMax} bytes; send only {"client_params":{"id":...,"group":...}}`,
  );
  if (Number(request.headers['content-length'] ?? 0) > bodyBytesMax)
    return Promise.resolve(tooLarge);
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const end = (read: Read<Buffer>): void => {
      clearTimeout(timer);
      request.off('data', take).off('end', whole).off('close', cut);
      resolve(read);
    };
    const take = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > bodyBytesMax) end(tooLarge);
      else chunks.push(chunk);
    };
    const whole = (): void => end({ value: Buffer.concat(chunks) });
    const cut = (): void =>
      end(refused(400, 'body_cut', 'the connection closed before the end of the body'));
    const late = (): void =>
      end(refused(408, 'body_timeout', `the body did not arrive within ${withinMs / 1000} s`));
    const timer = setTimeout(late, withinMs);
    request.on('data', take).once('end', whole).once('close', cut);
  });
}

export function paramsIn(body: Buffer): Read<FleetLockParams> {
  let document: unknown;
  try {
    document = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
  } catch {
    return refused(400, 'malformed_json', `the body is not valid JSON; send ${shape}`);
  }
  if (!isObject(document)) {
    return refused(400, 'not_an_object', `the body is not a JSON object; send ${shape}`);
  }
  const { client_params: params } = document;
  if (!isObject(params)) {
    return refused(
      400,
      'missing_client_params',
      `the "client_params" object is missing; send ${shape}`,
    );
  }
  const { id, group } = params;
  if (typeof id !== 'string' || id === '') {
    return refused(400, 'bad_id', `client_params.id must be a non-empty string, not ${shown(id)}`);
  }
  if (typeof group !== 'string' || !/^[a-zA-Z0-9.-]+$/.test(group)) {
    return refused(
      400,
      'bad_group',
      `client_params.group must consist of letters, digits, "." and "-", not ${shown(group)}`,
    );
  }
  return { value: { id, group } };
}

const shape = '{"client_params":{"id":"<host ID>","group":"<group>"}}';

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > 80 ? `${text.slice(0, 80)}...` : text;
}
