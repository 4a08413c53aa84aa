/**
 * Checks that the scheme of each URL matches its port: as in etcd, addresses may be URLs, but the
 * certificates determine whether a port uses TLS.
 */
import { hostPortOf } from './setting-kinds.ts';
import type { RawConfig, SettingKey, SettingWording } from './settings.ts';

interface Port {
  readonly addresses: readonly SettingKey[];
  /** The settings that enable TLS on this port, the recommended setting first. */
  readonly certificates: readonly [SettingKey, ...SettingKey[]];
}

const ports = {
  client: {
    addresses: ['listen', 'advertise', 'alsoListen'],
    certificates: ['certFile', 'keyFile'],
  },
  peer: {
    addresses: ['peerListen', 'peerAdvertise', 'initialCluster', 'join'],
    certificates: ['peerCertFile', 'peerKeyFile', 'peerTrustedCaFile'],
  },
} as const satisfies Readonly<Record<string, Port>>;

/** Returns one of the port's URLs if all of them are plaintext. */
export function plaintextUrl(port: keyof typeof ports, raw: RawConfig): string | undefined {
  const urls = ports[port].addresses.flatMap((key) => urlsIn(raw[key]));
  return urls.some(isSecure) ? undefined : urls[0];
}

/** Returns a problem for each URL whose scheme does not match its port. */
export function schemeProblems(raw: RawConfig, nameOf: SettingWording): string[] {
  const portProblems = Object.values<Port>(ports).flatMap(({ addresses, certificates }) => {
    const [certificate] = certificates;
    const isTls = certificates.some((key) => raw[key] !== undefined);
    const urls = new Set(addresses.flatMap((key) => urlsIn(raw[key])));
    return [...urls].flatMap((url) => {
      if (isSecure(url) === isTls) return [];
      const other = url.replace(/^\w+/, isTls ? 'https' : 'http');
      return isTls
        ? `${url} is a plaintext URL, but ${nameOf(certificate)} makes the port TLS-only; use ${other}, or remove ${nameOf(certificate)}`
        : `${url} requires a certificate; set ${joinWithAnd(certificates.map(nameOf))}, or use ${other}`;
    });
  });
  const { certificates } = ports.client;
  const isTls = certificates.some((key) => raw[key] !== undefined);
  const uncertifiedUrls = isTls ? [] : urlsIn(raw.metricsListen).filter(isSecure);
  return [
    ...portProblems,
    ...uncertifiedUrls.map(
      (url) =>
        `${url} requires a certificate; set ${joinWithAnd(certificates.map(nameOf))}, or use ${url.replace('https', 'http')}`,
    ),
  ];
}

/**
 * Returns the host:port of each https metrics URL. The other metrics addresses stay plaintext even
 * if a certificate is configured.
 */
export function tlsMetricsAddresses({ metricsListen }: RawConfig): readonly string[] {
  return urlsIn(metricsListen)
    .filter(isSecure)
    .map(hostPortOf)
    .filter((one) => typeof one === 'string');
}

function isSecure(url: string): boolean {
  return url.startsWith('https:');
}

/** Returns the URLs in a setting, which may be a string, a list or a map. */
function urlsIn(given: unknown): readonly string[] {
  const text = typeof given === 'string' ? given : (JSON.stringify(given) ?? '');
  return text.match(/\bhttps?:\/\/[^\s,"]+/g) ?? [];
}

function joinWithAnd(words: readonly string[]): string {
  return `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}
