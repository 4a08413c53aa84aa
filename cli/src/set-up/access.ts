import type { Context } from '../shell/index.ts';

/** How a host reaches a store. */
export interface Access {
  readonly endpoints: readonly string[];
  /** In PEM. Missing if the store has no TLS, or a public certificate. */
  readonly ca?: string | undefined;
  /** Missing if the store has no users. */
  readonly login?: { readonly name: string; readonly password: string } | undefined;
}

/** Many hosts may join at once, and a member checks their passwords slowly on purpose. */
const loginMsMax = 20_000;

/** Returns a context that connects with this access. It keeps a client certificate, which no access has. */
export function contextOf(context: Context, { endpoints, ca, login }: Access): Context {
  const tls = (): ReturnType<Context['tls']> => {
    const { cert, key } = context.tls() ?? {};
    return (ca ?? cert) === undefined ? undefined : { ca, cert, key };
  };
  const timeoutMs = Math.max(context.timeoutMs, loginMsMax);
  return { ...context, timeoutMs, endpoints, endpointsFrom: undefined, auth: login, tls };
}
