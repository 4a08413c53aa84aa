import { messageOf } from '@lockstep/client/internal/base';
import { type MemberConfig, splitAddress, type UpstreamTls } from '../config/config.ts';
import type { TlsSettings } from '../config/tls.ts';
import {
  type CertRequirements,
  firstToExpireOf,
  type Validity,
} from '../io/tls/certificate-problems.ts';
import { certificatesIn, checkKeyPair, readTextOf } from '../io/tls/pem-files.ts';
import { TlsIdentity } from '../io/tls/tls-identity.ts';
import type { CertificateReading } from '../metrics/metric-types.ts';
import type { Log } from './logger.ts';

/** The certificates for the client port and the peer port; undefined for a port without TLS. */
export interface MemberTls {
  readonly client: TlsIdentity | undefined;
  readonly peer: TlsIdentity | undefined;
  /** Reloads changed files now instead of at the next connection. Never rejects. */
  check(): Promise<void>;
  /**
   * Returns the certificates' validity periods for metrics. Also starts reloading changed files,
   * because the peer port rarely gets a new connection.
   */
  readings(): CertificateReading[];
  close(): void;
}

/**
 * The TLS settings and advertise address of each port. The peer port's are optional, because a
 * gateway has none.
 */
export type TlsPorts = Pick<MemberConfig, 'clientTls' | 'advertise'> &
  Partial<Pick<MemberConfig, 'peerTls' | 'peerAdvertise'>>;

const checkMs = 60 * 60 * 1_000;
/**
 * How often the CRL is checked for changes. A revocation also closes open connections, so it can't
 * wait for a new one to trigger the check.
 */
const revocationCheckMs = 2_000;

/**
 * Opens the certificates, and checks them every hour.
 * @throws Error that names the file if one cannot be used.
 */
export async function openTls(config: TlsPorts, log: Log): Promise<MemberTls> {
  const { clientTls, advertise, peerTls, peerAdvertise = advertise } = config;
  const ports = {
    client: clientTls && (await openPort(clientTls, advertise, ['serverAuth'], log)),
    peer: peerTls && (await openPort(peerTls, peerAdvertise, peerUsages(peerTls), log)),
  };
  const check = async (): Promise<void> => {
    await Promise.all([ports.client?.check(), ports.peer?.check()]);
  };
  const timers = [setInterval(check, checkMs).unref()];
  for (const port of ['client', 'peer'] as const) {
    if (config[`${port}Tls`]?.crlFile === undefined) continue;
    timers.push(setInterval(() => ports[port]?.refresh(), revocationCheckMs).unref());
  }
  return {
    ...ports,
    check,
    readings: () =>
      (['client', 'peer'] as const).flatMap((port) => {
        void ports[port]?.refresh();
        return readingsOf(port, ports[port]?.firstToExpire ?? {});
      }),
    close: () => timers.forEach(clearInterval),
  };
}

function readingsOf(
  port: CertificateReading['port'],
  firstToExpire: { readonly own?: Validity | undefined; readonly ca?: Validity | undefined },
): CertificateReading[] {
  return Object.entries(firstToExpire).flatMap(([certificate, found]) => {
    if (found === undefined) return [];
    const startsSeconds = Date.parse(found.validFrom) / 1_000;
    const expiresSeconds = Date.parse(found.validTo) / 1_000;
    return [{ port, certificate, startsSeconds, expiresSeconds }];
  });
}

function peerUsages({ caFile }: TlsSettings): CertRequirements['usages'] {
  return caFile === undefined ? ['serverAuth'] : ['serverAuth', 'clientAuth'];
}

async function openPort(
  settings: TlsSettings,
  advertised: string,
  usages: CertRequirements['usages'],
  log: Log,
): Promise<TlsIdentity> {
  const purpose = { host: splitAddress(advertised).host, usages };
  const identity = await TlsIdentity.open(
    { ...settings, purpose },
    {
      reloaded: (sentence) => log.process('certificate_reloaded', sentence),
      warned: (sentence) => log.process('certificate_problem', sentence),
    },
  );
  for (const { kind, text } of identity.certProblems) {
    // `TlsIdentity` already warns about expiry.
    if (kind !== 'time') log.process('configured', `${settings.certFile} ${text}`);
  }
  return identity;
}

const logIntervalMs = 10_000;

/** Returns a function that logs failed handshakes, at most one line every ten seconds. */
export function refusalLogger(
  log: Log,
  event: 'handshake_refused' | 'peer_unverified' = 'handshake_refused',
): (sentence: string) => void {
  let loggedAt = Number.NEGATIVE_INFINITY;
  let suppressed = 0;
  return (sentence) => {
    const now = performance.now();
    if (now - loggedAt < logIntervalMs) {
      suppressed++;
      return;
    }
    loggedAt = now;
    const more = suppressed === 0 ? '' : ` (${suppressed} more suppressed since the last message)`;
    suppressed = 0;
    log.process(event, `${sentence}${more}`);
  };
}

/** The contents of the files for connections to the upstream cluster, in PEM format. */
export interface UpstreamPem {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * Reads and checks the files for connections to the upstream cluster.
 * @throws Error (rejects) that names the file.
 */
export async function readUpstreamTls({
  certFile,
  keyFile,
  caFile,
}: UpstreamTls): Promise<UpstreamPem> {
  const ca = caFile === undefined ? undefined : await readTextOf('CA certificate', caFile);
  if (ca !== undefined && caFile !== undefined) certificatesIn(ca, caFile);
  if (certFile === undefined || keyFile === undefined) return { ca };
  const cert = await readTextOf('certificate', certFile);
  const key = await readTextOf('private key', keyFile);
  checkKeyPair(certificatesIn(cert, certFile), key, { certFile, keyFile });
  return { ca, cert, key };
}

export function upstreamReadings({ cert, ca }: UpstreamPem = {}): CertificateReading[] {
  const firstIn = (text: string | undefined): Validity | undefined =>
    text === undefined ? undefined : firstToExpireOf(certificatesIn(text, 'a checked file'));
  return readingsOf('upstream', { own: firstIn(cert), ca: firstIn(ca) });
}

const upstreamCheckMs = 2_000;

/**
 * Reads the upstream TLS files, and keeps the returned object updated with their latest valid
 * content. @throws as {@link readUpstreamTls}.
 */
export async function followUpstreamTls(
  files: UpstreamTls,
  log: Log,
  closers: (() => Promise<void>)[],
): Promise<UpstreamPem> {
  const pem = await readUpstreamTls(files);
  let refusal = '';
  const check = async (): Promise<void> => {
    try {
      const next = await readUpstreamTls(files);
      refusal = '';
      if (JSON.stringify(next) === JSON.stringify(pem)) return;
      Object.assign(pem, next);
      log.process('certificate_reloaded', 'reloaded the upstream certificates for new connections');
    } catch (error) {
      if (refusal === messageOf(error)) return;
      refusal = messageOf(error);
      log.process(
        'certificate_problem',
        `keeping the previous upstream certificates because the new files are invalid: ${refusal}`,
      );
    }
  };
  const timer = setInterval(check, upstreamCheckMs).unref();
  closers.push(async () => clearInterval(timer));
  return pem;
}
