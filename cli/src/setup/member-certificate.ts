/**
 * Issues and inspects the certificate of the member that lockstep.service runs, including its
 * subject alternative names.
 */
import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { parseAddress } from '@lockstep/client/internal/base';
import {
  type Authority,
  type CertificateOptions,
  certify,
  type IssuedCertificate,
  isHostName,
  issue,
} from '../certificates/certificate.ts';
import { UsageError } from '../framework/index.ts';
import type { Paths } from '../host-files/paths.ts';
import { type PlannedFile, publicMode, readIfAny } from './host-changes.ts';
import { type MemberAddress, parseMemberAddress } from './member-address.ts';
import { addressIn, ownedByMember } from './member-yaml.ts';

/**
 * Added to every member certificate, for clients behind an SSH tunnel. Peers verify the address
 * that they dialed, so these names don't affect them.
 */
export const loopbackNames: readonly string[] = ['localhost', '127.0.0.1', '::1'];

const handshakeMsMax = 5_000;
const reloadMsMax = 20_000;

/** Normalizes a name for comparison. Returns undefined if it is invalid. */
function normalizeSan(name: string): string | undefined {
  if (isIP(name) === 4) return name;
  if (isIP(name) === 6)
    return URL.canParse(`http://[${name}]`)
      ? new URL(`http://[${name}]`).hostname.slice(1, -1)
      : undefined;
  return isHostName(name) && !/^[\d.]+$/.test(name) ? name.toLowerCase() : undefined;
}

/** Validates the values of `--tls-san`. @throws UsageError */
export function parseTlsSans(given: readonly string[] = []): string[] {
  return given.map((name) => {
    const valid = normalizeSan(name);
    if (valid !== undefined) return valid;
    throw new UsageError(
      `--tls-san is "${name}"; it must be one hostname or IP address, without a scheme or port`,
    );
  });
}

export function namesOf({ subjectAltName = '' }: X509Certificate): string[] {
  return subjectAltName
    .split(', ')
    .flatMap((entry) => normalizeSan(/^(?:DNS|IP Address):(.*)/.exec(entry)?.[1] ?? '') ?? []);
}

export function without(names: readonly string[], others: readonly string[]): string[] {
  return names.filter((name) => !others.includes(name));
}

/** Returns the options for a member certificate, which expires together with its CA. */
function optionsFor(ca: Authority, names: readonly string[]): CertificateOptions {
  return {
    commonName: 'member',
    usages: ['server', 'client'],
    hosts: [...new Set([...names, ...loopbackNames])],
    validTo: new Date(new X509Certificate(ca.cert).validTo),
  };
}

/** @param key the member's existing private key, if it has one. */
export async function memberCertificate(
  ca: Authority,
  { host }: MemberAddress,
  names: readonly string[],
  key?: string,
): Promise<IssuedCertificate> {
  const options = optionsFor(ca, [normalizeSan(host) ?? host, ...names]);
  return key === undefined
    ? issue(ca, options)
    : { cert: await certify(ca, createPublicKey(key), options), key };
}

/**
 * Returns the PEM text of a private key, or undefined if the file is missing.
 * @throws Error if it is corrupt.
 */
export async function readKeyIfAny(path: string): Promise<string | undefined> {
  const key = await readIfAny(path);
  try {
    if (key !== undefined) createPrivateKey(key);
    return key;
  } catch {
    throw new Error(
      `${path} is not a valid private key: restore it, or move it aside to get a new one`,
    );
  }
}

/**
 * Reissues a certificate with additional names, or returns undefined if it already has them. The
 * key stays the same, so a running member needs only one atomic file replacement.
 */
export async function extendedCertificate(
  ca: Authority,
  current: X509Certificate,
  names: readonly string[],
): Promise<string | undefined> {
  if (without(names, namesOf(current)).length === 0) return undefined;
  return certify(ca, current.publicKey, optionsFor(ca, [...namesOf(current), ...names]));
}

export function certificateFiles(
  paths: Paths,
  { cert, key }: { readonly cert: string; readonly key?: string | undefined },
): PlannedFile[] {
  return [
    { path: paths.memberCert, text: cert, mode: publicMode },
    ...(key === undefined ? [] : [{ path: paths.memberKey, text: key, ...ownedByMember }]),
  ];
}

/** Reads this host's member certificate. Returns undefined if the file is missing or corrupt. */
export async function installedCertificate(paths: Paths): Promise<X509Certificate | undefined> {
  const text = (await readIfAny(paths.memberCert)) ?? '';
  try {
    return new X509Certificate(text);
  } catch {
    return undefined;
  }
}

/** Returns the names that the operator added to this host's certificate. */
export async function addedNames(paths: Paths): Promise<string[]> {
  const [installed, address] = [
    await installedCertificate(paths),
    addressIn(await readIfAny(paths.member)),
  ];
  const host = address && normalizeSan(parseMemberAddress(address, paths.member).host);
  return installed === undefined ? [] : without(namesOf(installed), [host ?? '', ...loopbackNames]);
}

/**
 * Returns the certificate at a client address, or undefined if there is none that the CA has signed
 * for it.
 */
export async function servedCertificate(
  address: string,
  ca: string | undefined,
): Promise<X509Certificate | undefined> {
  const socket = connect({ ...parseAddress(address), ca }).on('error', () => {});
  socket.setTimeout(handshakeMsMax, () => socket.destroy(new Error('timed out')));
  return once(socket, 'secureConnect')
    .then(
      () => socket.getPeerX509Certificate(),
      () => undefined,
    )
    .finally(() => socket.destroy());
}

/**
 * Connects repeatedly, which makes the member reload its files, until it serves the installed
 * certificate.
 * @throws Error on timeout.
 */
export async function untilServed(paths: Paths, address: string): Promise<void> {
  const [installed, ca] = [await installedCertificate(paths), await readIfAny(paths.ca)];
  for (const end = Date.now() + reloadMsMax; Date.now() < end; await sleep(250)) {
    const served = await servedCertificate(address, ca);
    if (served !== undefined && served.fingerprint256 === installed?.fingerprint256) return;
  }
  throw new Error(
    `the member at ${address} is not serving ${paths.memberCert}: check cert-file in ${paths.member}, and look for "certificate_problem" in its log`,
  );
}
