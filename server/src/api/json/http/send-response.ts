import type { ServerResponse } from 'node:http';
import { methodNames, type RequestError } from '@lockstep/client/internal/protocol';
import { endInPieces } from '../../write-pieces.ts';

/** Sends JSON with a trailing newline, for terminals. */
export function sendJson(response: ServerResponse, status: number, value: unknown): void {
  sendText(response, status, 'application/json', `${JSON.stringify(value)}\n`);
}

/** Protocol [W-40]: sends `{"error": ...}` with the HTTP status of the error code. */
export function sendError(response: ServerResponse, error: RequestError): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  if (error.kind.retryable) response.setHeader('retry-after', '1');
  // Challenge with Bearer, since Basic would make browsers open a login dialog.
  if (error.kind.http === 401) response.setHeader('www-authenticate', 'Bearer realm="lockstep"');
  sendJson(response, error.kind.http, { error: error.toWire() });
}

export function sendText(
  response: ServerResponse,
  status: number,
  contentType: string,
  body: string | Uint8Array,
): void {
  response.writeHead(status, {
    'content-type': contentType,
    'content-length': Buffer.byteLength(body),
    // Responses contain arbitrary stored values, which a browser must not interpret as a page or
    // script.
    'x-content-type-options': 'nosniff',
    'cache-control': 'no-store',
  });
  endInPieces(response, body);
}

export interface StaticResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Undefined for responses without a body, such as 304. */
  readonly body?: Uint8Array | undefined;
}

export function sendStatic(
  response: ServerResponse,
  { status, headers, body }: StaticResponse,
): void {
  const length = body === undefined ? {} : { 'content-length': body.byteLength };
  response.writeHead(status, { ...headers, ...length });
  response.end(body);
}

export const pathsHint = `use / (the console), /v1/kv/<key>, /v1/election/<name>, /v1/watch, /v1/snapshot, /v1/ws, /health, /livez, /readyz, /metrics, /version, /v3/<etcd gateway path>, or POST /v1/<method> for ${methodNames.join(', ')}`;
