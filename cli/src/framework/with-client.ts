import type { Client } from '@lockstep/client';
import { misspelledEndpoints } from '@lockstep/client/internal/base';
import type { Context } from './context.ts';
import { usesDefaultEndpoint } from './default-endpoint.ts';
import { UsageError } from './failure.ts';
import { type Io, warn } from './io.ts';
import { withPassword } from './password.ts';

const noticeAfterMs = 1_000;
const printedWarnings = new WeakMap<Io, Set<string>>();

/** Warns only once, even if the command opens several connections. */
function warnOnce(io: Io, message: string): void {
  const printed = printedWarnings.get(io) ?? new Set();
  if (!printed.has(message)) warn(io, message);
  printedWarnings.set(io, printed.add(message));
}

export function warnOfDisabledAuth({ io }: Context): void {
  warnOnce(
    io,
    'authentication is not enabled: every client has full access until you run "lockstep auth enable"',
  );
}

export async function withClient<Result>(
  context: Context,
  use: (client: Client) => Promise<Result>,
  options: {
    readonly endpoints?: readonly string[];
    readonly learnEndpoints?: boolean;
    readonly exactlyOnce?: boolean;
    /** Set if this command enables authentication, to suppress the warning that it is disabled. */
    readonly enablesAuth?: boolean;
  } = {},
): Promise<Result> {
  const { io, timeoutMs, endpoints } = context;
  const misspelled = usesDefaultEndpoint(endpoints, context.endpointsFrom)
    ? misspelledEndpoints(io.env)
    : undefined;
  if (misspelled?.isError) throw new UsageError(misspelled.text);
  if (misspelled !== undefined) warnOnce(io, misspelled.text);
  const { Client } = await import('@lockstep/client');
  const tls = context.tls();
  const auth = await withPassword(io, context.auth);
  const client = new Client({
    // Read the files for each connection: the reboot agent runs longer than its certificate is
    // valid.
    tls: tls && (() => context.tls() ?? tls),
    endpoints: options.endpoints ?? endpoints,
    callTimeoutMs: timeoutMs,
    auth,
    onLoginIgnored: options.enablesAuth === true ? undefined : () => warnOfDisabledAuth(context),
    // Commands that run for a short time do not need the addresses of other members.
    learnEndpoints: options.learnEndpoints ?? false,
    // Exactly-once retries cost a request to register a client id. Without them, an unknown outcome
    // has exit code 3.
    exactlyOnce: options.exactlyOnce ?? false,
  });
  const notice = setTimeout(() => {
    if (!client.isConnected && io.stderr.isTTY === true) {
      warn(
        io,
        `no member has responded at ${endpoints.join(', ')} yet; trying for up to ${timeoutMs} ms`,
      );
    }
  }, noticeAfterMs);
  try {
    return await use(client);
  } finally {
    clearTimeout(notice);
    await client.close();
  }
}
