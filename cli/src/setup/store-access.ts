import type { Context } from '../framework/index.ts';

/** How a host reaches a store. */
export interface StoreAccess {
  readonly endpoints: readonly string[];
  /** The PEM-encoded CA certificate. Omitted if the store has no TLS, or uses a public CA. */
  readonly ca?: string | undefined;
  /** The credentials. Omitted if the store has no users. */
  readonly login?: { readonly name: string; readonly password: string } | undefined;
}

/**
 * A generous login timeout: many hosts may join concurrently, and password checks are deliberately
 * slow.
 */
const loginMsMax = 20_000;

/**
 * Returns a context that connects with these settings. It keeps the client certificate, which they
 * never include.
 */
export function contextOf(context: Context, { endpoints, ca, login }: StoreAccess): Context {
  const tls = (): ReturnType<Context['tls']> => {
    const { cert, key } = context.tls() ?? {};
    return (ca ?? cert) === undefined ? undefined : { ca, cert, key };
  };
  const timeoutMs = Math.max(context.timeoutMs, loginMsMax);
  return { ...context, timeoutMs, endpoints, endpointsFrom: undefined, auth: login, tls };
}
