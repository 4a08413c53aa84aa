export interface Address {
  /** A hostname or IP address. IPv6 addresses have no brackets. */
  readonly host: string;
  readonly port: number;
}

/** Parses `host:port` or `[::1]:port`. Returns undefined for other texts, and ports above 65535. */
export function parseAddress(text: string): Address | undefined {
  const [, bracketed, host = bracketed, digits] =
    /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(text) ?? [];
  const port = Number(digits);
  return host !== undefined && port <= 65_535 ? { host, port } : undefined;
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
