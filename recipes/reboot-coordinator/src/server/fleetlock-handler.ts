import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { LinkedController } from '@lockstep/client/internal';
import type { FleetLock, FleetLockAnswer, FleetLockCall } from '../fleetlock/fleet-lock.ts';
import type { GroupPolicy } from '../policy/records/policy-settings.ts';
import type { TokenRejection } from '../policy/records/record-types.ts';
import {
  bodyBytesMax,
  type FleetLockEndpoint,
  parseEndpoint,
  parseParams,
  readBody,
} from './fleetlock-request.ts';

/** How long to keep discarding the body of a request that has already been answered. */
const lingerMs = 1_000;

const stopping: FleetLockAnswer = {
  status: 503,
  kind: 'stopping',
  value: 'this server is shutting down; try another server',
};
const fleetUnread: FleetLockAnswer = {
  status: 503,
  kind: 'store_unavailable',
  value: 'the fleet has not been read yet',
};

export interface FleetLockHandlerOptions {
  /** The path below which `/v1/...` is served, such as `/fleetlock`. Default: the root. */
  readonly basePath?: string | undefined;
  /** The time within which a request's body must arrive. Default 10 s. */
  readonly bodyWithinMs?: number | undefined;
  /** The maximum number of concurrent requests; further requests get 503. Default 5,000. */
  readonly requestsMax?: number | undefined;
  /**
   * Requires that the client's certificate has the group as CN or OU. Needs a server that requests
   * client certificates.
   */
  readonly certificateGroups?: boolean | undefined;
  /** Returns whether every client needs a token or a trusted certificate for a slot. */
  readonly isProtected?: (() => boolean) | undefined;
  /** Called when a protected server rejects a client of a declared group over its token. */
  readonly onRejected?:
    | ((group: string, rejection: Omit<TokenRejection, 'since'>) => void)
    | undefined;
  /**
   * Returns whether this client needs a token or a trusted certificate for a slot in the group;
   * undefined if that isn't known yet.
   */
  readonly needsLogin?: ((group: string, id: string) => boolean | undefined) | undefined;
  /** Awaited if `needsLogin` doesn't know yet. The request is then tried once more. */
  readonly untilFleetRead?: ((signal: AbortSignal) => Promise<void>) | undefined;
  /** When aborted, waiting requests get 503. */
  readonly signal?: AbortSignal | undefined;
  /** Called with each response. */
  readonly onAnswer?: ((answer: FleetLockAnswered) => void) | undefined;
  /** Called with each internal error; the client gets 500. */
  readonly onTrouble?: ((message: string) => void) | undefined;
}

export interface FleetLockAnswered {
  /** The FleetLock endpoint that was called, or `other` for an unknown path. */
  readonly call: FleetLockEndpoint | 'other';
  readonly status: number;
  /** The response's error kind, or `ok` for status 200. */
  readonly kind: string;
}

const retryAfterSeconds = 5;

/**
 * Returns a request handler for FleetLock v1, for `node:http`, `node:https`, or a framework that
 * has not consumed the body. A permitted reboot is status 200 with an empty body; all other
 * responses have a `{"kind","value"}` body. Never throws.
 * A coordinator must also be running. The usual refusals are:
 * - 400: the request is invalid, or the group is not declared.
 * - 401, 403: the token or certificate is missing or wrong, or the request has an `Origin`.
 * - 409: the host runs an agent, holds a slot of another group, or has since sent `steady-state`.
 * - 423: the host gets no slot now.
 * - 503: the store does not answer, or the server is busy or stopping.
 */
export function fleetLockHandler(
  fleetLock: FleetLock,
  options: FleetLockHandlerOptions = {},
): (request: IncomingMessage, response: ServerResponse) => void {
  const { requestsMax = 5_000, onAnswer, onTrouble, basePath = '' } = options;
  let inProgress = 0;
  return (request, response) => {
    const endpoint = parseEndpoint(request.url ?? '', basePath);
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const end = (answer: FleetLockAnswer): void => {
      if (gone.signal.aborted) return;
      onAnswer?.({
        call: endpoint ?? 'other',
        status: answer.status,
        kind: answer.status === 200 ? 'ok' : answer.kind,
      });
      send(request, response, answer);
    };
    if (inProgress >= requestsMax) {
      end({
        status: 503,
        kind: 'busy',
        value: `too many requests in progress (${inProgress}); try again later`,
      });
      return;
    }
    inProgress++;
    respond(fleetLock, { request, endpoint, gone: gone.signal, options })
      .catch((error: unknown): FleetLockAnswer => {
        onTrouble?.(error instanceof Error ? (error.stack ?? error.message) : String(error));
        return {
          status: 500,
          kind: 'internal_error',
          value: 'internal error; see the server log',
        };
      })
      .then(end)
      .catch((error: unknown) => response.destroy(error instanceof Error ? error : undefined))
      .finally(() => {
        inProgress--;
      });
  };
}

interface CallContext {
  readonly request: IncomingMessage;
  readonly endpoint: FleetLockEndpoint | undefined;
  readonly gone: AbortSignal;
  readonly options: FleetLockHandlerOptions;
}

async function respond(fleetLock: FleetLock, context: CallContext): Promise<FleetLockAnswer> {
  const { request, endpoint, gone, options } = context;
  if (endpoint === undefined) {
    const value =
      "unknown path; use /v1/pre-reboot or /v1/steady-state under this server's base path";
    return { status: 404, kind: 'not_found', value };
  }
  if (request.method !== 'POST') {
    const value = `FleetLock does not support ${request.method}; use POST`;
    return { status: 405, kind: 'method_not_allowed', value };
  }
  // Reject requests from browsers, which add `Origin` to every POST. Through DNS rebinding, a web
  // page could otherwise send the FleetLock header too.
  if (request.headers.origin !== undefined) {
    const value =
      'the request came from a web page (it has an "origin" header); only FleetLock clients may request or release slots';
    return { status: 403, kind: 'web_page', value };
  }
  if (request.headers['fleet-lock-protocol'] !== 'true') {
    const value =
      'the "fleet-lock-protocol: true" header is missing; FleetLock clients must send it';
    return { status: 400, kind: 'missing_header', value };
  }
  const body = await readBody(request, options.bodyWithinMs ?? 10_000);
  if ('refusal' in body) return body.refusal;
  const params = parseParams(body.value);
  if ('refusal' in params) return params.refusal;
  const { id, group } = params.value;
  const needsToken = options.isProtected?.() === true && !hasCertificate(request);
  const call: FleetLockCall = {
    id,
    group,
    needsToken,
    signal: new LinkedController(gone, options.signal).signal,
    admits: (policy, of) =>
      (options.certificateGroups === true ? certificateRefusal(request, of) : undefined) ??
      (needsToken
        ? protectedRefusal(context, of, policy)
        : (tokenRefusal(request, of, policy) ??
          anonymousRefusal(context, { id, group: of }, policy))),
  };
  let answer = await fleetLock[endpoint === 'pre-reboot' ? 'preReboot' : 'steadyState'](call);
  if (answer === fleetUnread) {
    await options.untilFleetRead?.(call.signal);
    answer = call.signal.aborted ? stopping : await fleetLock.preReboot(call);
  }
  return answer.kind === 'client_gone' ? stopping : answer;
}

function send(
  request: IncomingMessage,
  response: ServerResponse,
  { status, kind, value }: FleetLockAnswer,
): void {
  const body = status === 200 ? '' : `${JSON.stringify({ kind, value })}\n`;
  response.statusCode = status;
  if (status === 405) response.setHeader('allow', 'POST');
  if (status === 401) response.setHeader('www-authenticate', 'Bearer realm="fleetlock"');
  if (status === 503) response.setHeader('retry-after', String(retryAfterSeconds));
  if (status !== 200) response.setHeader('content-type', 'application/json');
  response.setHeader('content-length', Buffer.byteLength(body));
  if (request.complete) {
    response.end(body);
    return;
  }
  // Respond without waiting for the rest of the body, but discard a short remainder: closing a
  // socket with unread data resets the connection, and the client might lose the response.
  response.setHeader('connection', 'close');
  let rest = 0;
  request.on('data', (chunk: Buffer) => {
    rest += chunk.length;
    if (rest > bodyBytesMax * 16) request.destroy();
  });
  response.write(body);
  // Node closes the socket as soon as the response ends.
  const timer = setTimeout(() => response.end(), lingerMs);
  request.once('end', () => response.end());
  response.once('close', () => clearTimeout(timer));
}

function hasCertificate({ socket }: IncomingMessage): boolean {
  return 'authorized' in socket && socket.authorized === true;
}

/** Checks a client that only a token can authenticate, and reports its rejection. */
function protectedRefusal(
  { request, endpoint, options }: CallContext,
  group: string,
  policy: GroupPolicy,
): FleetLockAnswer | undefined {
  const groupHasToken = policy.tokenSha256 !== undefined;
  // A client may release its slot, which it may have had since before the server was protected.
  if (!groupHasToken && endpoint === 'steady-state') return undefined;
  const value = `group ${group} needs a token, because the store requires credentials; give the hosts a token first, then run: lockstep reboot groups set ${group} --token-file FILE. On a trusted network, you can start the server with --allow-anonymous instead`;
  const refusal = groupHasToken
    ? tokenRefusal(request, group, policy)
    : { status: 401, kind: 'unauthorized', value };
  if (refusal?.status === 401 || refusal?.status === 403) {
    const from = request.socket.remoteAddress ?? 'an unknown address';
    options.onRejected?.(group, { from, groupHasToken });
  }
  return refusal;
}

function anonymousRefusal(
  { request, endpoint, options: { needsLogin } }: CallContext,
  { id, group }: { readonly id: string; readonly group: string },
  { tokenSha256 }: GroupPolicy,
): FleetLockAnswer | undefined {
  // A client may always release its slot, which it may have had since before the first agent.
  if (endpoint !== 'pre-reboot' || needsLogin === undefined) return undefined;
  if (tokenSha256 !== undefined || hasCertificate(request)) return undefined;
  const isRequired = needsLogin(group, id);
  if (isRequired === undefined) return fleetUnread;
  const value = `group ${group} has agents, so it requires a token; run: lockstep reboot groups set ${group} --token-file FILE`;
  return isRequired ? { status: 401, kind: 'unauthorized', value } : undefined;
}

/** Checks the client's token. Returns the response that refuses the client, or undefined. */
function tokenRefusal(
  { headers }: IncomingMessage,
  group: string,
  { tokenSha256 }: GroupPolicy,
): FleetLockAnswer | undefined {
  if (tokenSha256 === undefined) return undefined;
  const wanted = Buffer.from(tokenSha256, 'hex');
  if (!/^[0-9a-fA-F]{64}$/.test(tokenSha256)) {
    const value = `tokenSha256 in the policy for group ${group} is not a hex-encoded SHA-256 hash`;
    return { status: 503, kind: 'record_unreadable', value };
  }
  const token = tokenIn(headers.authorization);
  if (token === undefined) {
    const value = `group ${group} requires a token; send "Authorization: Bearer <token>"`;
    return { status: 401, kind: 'unauthorized', value };
  }
  const given = createHash('sha256').update(token).digest();
  if (timingSafeEqual(given, wanted)) return undefined;
  return {
    status: 403,
    kind: 'wrong_token',
    value: `the token is not valid for group ${group}`,
  };
}

/**
 * Returns the `Bearer` token or the `Basic` password. Some clients can only be configured with a
 * URL, which may contain a password.
 */
function tokenIn(header: string | undefined): string | undefined {
  const [, scheme, credentials] = /^(bearer|basic) +(\S+)$/i.exec(header ?? '') ?? [];
  if (credentials === undefined) return undefined;
  if (scheme?.toLowerCase() === 'bearer') return credentials;
  const [, password] = /^[^:]*:(.+)$/s.exec(Buffer.from(credentials, 'base64').toString()) ?? [];
  return password;
}

/**
 * Checks that the client's certificate has the group as CN or OU. Returns the response that refuses
 * the client, or undefined.
 */
function certificateRefusal(
  { socket }: IncomingMessage,
  group: string,
): FleetLockAnswer | undefined {
  const wrong = (why: string): FleetLockAnswer => ({
    status: 403,
    kind: 'wrong_certificate',
    value: `${why}; the certificate's CN or OU must be the group name, ${group}`,
  });
  if (!('getPeerCertificate' in socket))
    return wrong('there is no client certificate because the connection does not use TLS');
  // The cast is safe because only a TLSSocket has `getPeerCertificate`.
  const secure = socket as TLSSocket;
  if (!secure.authorized) return wrong('the client did not present a trusted certificate');
  const { subject } = secure.getPeerCertificate();
  // Node returns an array if an attribute occurs several times, although the type is string.
  const names: unknown[] = [subject?.CN, subject?.OU].flat();
  return names.includes(group) ? undefined : wrong('the certificate belongs to another group');
}
