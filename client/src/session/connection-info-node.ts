/** What the renewal thread needs in order to connect as a session's client does. */
import type { ClientAuth } from '../connection/login.ts';
import type { Wire } from '../core/client-internals.ts';
import {
  type ClientTls,
  endpointUrl,
  isSrvEndpoint,
  type ResolvedHost,
} from '../transport/transport.ts';

export interface ConnectionInfo {
  readonly endpoints: readonly string[];
  readonly learnEndpoints: boolean | undefined;
  /** Where the session is connected, in case the thread can't look the name up. */
  readonly peer: ResolvedHost | undefined;
  readonly tls: ClientTls | undefined;
  readonly auth: ClientAuth | undefined;
  /** The CAs that the session's thread trusts by default. Each thread has its own list. */
  readonly defaultCas: readonly string[] | undefined;
}

/** The functions of `node:tls` that other runtimes may lack. */
interface DefaultCas {
  getCACertificates?(type: 'default'): string[];
  setDefaultCACertificates?(certificates: readonly string[]): void;
}

/** Returns a function that reads the client's current settings. */
export async function connectionInfoReader(wire: Wire): Promise<() => ConnectionInfo> {
  const hasTls = wire.options.tls !== undefined;
  const mayUseTls = (endpoint: string): boolean =>
    isSrvEndpoint(endpoint) || endpointUrl(endpoint, hasTls).startsWith('wss:');
  const defaults = wire.endpoints.some(mayUseTls)
    ? ((await import('node:tls')).default as DefaultCas)
    : undefined;
  return () => {
    const { tls, auth } = wire.credentials;
    return {
      // The session's member comes first. Another may be frozen, or now belong to another cluster.
      endpoints: [...new Set([wire.endpoint ?? [], wire.endpoints].flat())],
      learnEndpoints: wire.options.learnEndpoints,
      peer: wire.peer,
      // Leave out other properties, because a function among them couldn't be sent.
      tls: tls && { ca: tls.ca, cert: tls.cert, key: tls.key, serverName: tls.serverName },
      auth,
      defaultCas: tls?.ca ? undefined : defaults?.getCACertificates?.('default'),
    };
  };
}

/** Returns a string that changes whenever the settings may have. */
export function connectionInfoVersion(wire: Wire): string {
  return `${wire.credentials.version} ${wire.endpoint} ${wire.peer?.address} ${wire.endpoints}`;
}

/** Makes the calling thread trust these CAs by default. */
export function trustByDefault(cas: readonly string[]): void {
  const tls = process.getBuiltinModule('node:tls') as DefaultCas;
  // Leave an equal list alone: with --use-openssl-ca, it doesn't include all that is trusted.
  if (String(tls.getCACertificates?.('default')) !== String(cas))
    tls.setDefaultCACertificates?.(cas);
}
