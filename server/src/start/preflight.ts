/** Checks the files that a member or a gateway needs. */

import { existsSync } from 'node:fs';
import path from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import { refuseUnfinished } from '../backup/replace-member-files.ts';
import { ConfigError, type GatewayConfig, type MemberConfig } from '../config/config.ts';
import { peerPortProblem, whyNoNewCluster } from '../config/exposure.ts';
import { SystemCredentials } from '../io/passwords-and-tokens.ts';
import { SystemDisk } from '../io/system-disk.ts';
import { validityProblem } from '../io/tls/certificate-problems.ts';
import { certificatesIn, readTextOf } from '../io/tls/pem-files.ts';
import { checkDataDirectory, identityFile, readDataDirectory } from '../storage/data-directory.ts';
import { readSupersededReason, stayDownMessage } from '../storage/superseded-marker.ts';
import { openTls, readUpstreamTls, type TlsPorts } from './certificates.ts';
import { checkListenAddresses } from './listen-check.ts';
import { wrapLogger } from './logger.ts';

export interface CheckedMember {
  /** True if the data directory contains no member yet. */
  readonly isNew: boolean;
  readonly warnings: readonly string[];
}

/**
 * Checks the data directory, certificates and keys of a member without starting it or changing a
 * file. The member may be running.
 * @throws Error that `runMember` would also throw, or for certificates that are not valid now.
 */
export async function checkMember(config: MemberConfig): Promise<CheckedMember> {
  const warnings = await checkListenAddresses(config);
  refuseEtcdDirectory(config.dataDir);
  const disk = new SystemDisk(config.dataDir, 'read');
  const isNew = !existsSync(disk.location) || isUnused(disk, config);
  const refusal = isNew ? whyNoNewCluster(config) : undefined;
  if (refusal !== undefined) throw new Error(refusal);
  const exposure = peerPortProblem(config);
  if (exposure !== undefined) warnings.push(exposure);
  warnings.push(...(await checkCertificates(config)), ...(await checkPeerAuthority(config)));
  await (await openCredentials(config)).close();
  return { isNew, warnings };
}

/**
 * Checks the certificates and keys of a gateway without connecting to the upstream cluster.
 * @returns warnings.
 * @throws Error (rejects) that names the file.
 */
export async function checkGateway(config: GatewayConfig): Promise<readonly string[]> {
  const warnings = await checkListenAddresses(config);
  warnings.push(...(await checkCertificates(config)));
  if (config.upstreamTls !== undefined) await readUpstreamTls(config.upstreamTls);
  await refuseExpiredAuthorities(config.upstreamTls?.caFile);
  return warnings;
}

/**
 * Throws if a certificate is unusable or not currently valid, and returns warnings for other
 * problems. A wrong name is only a warning, because clients may use another address.
 */
async function checkCertificates(config: TlsPorts): Promise<string[]> {
  const warnings = new Set<string>();
  const warn = (_: object, sentence: string): void => void warnings.add(sentence);
  const tls = await openTls(config, wrapLogger({ info: () => {}, warn, error: warn }, ''));
  tls.close();
  for (const port of ['client', 'peer'] as const) {
    const certProblem = tls[port]?.certProblems.find(({ kind }) => kind === 'time');
    if (certProblem !== undefined)
      throw new Error(`${config[`${port}Tls`]?.certFile} ${certProblem.text}`);
    await refuseExpiredAuthorities(config[`${port}Tls`]?.caFile);
  }
  return [...warnings];
}

/**
 * @throws Error (rejects) if no CA in the file is valid now, because every certificate would be
 * refused.
 */
async function refuseExpiredAuthorities(caFile: string | undefined): Promise<void> {
  if (caFile === undefined) return;
  const certProblems = certificatesIn(await readTextOf('CA certificate', caFile), caFile).map(
    validityProblem,
  );
  if (certProblems.includes(undefined)) return;
  throw new Error(
    `${caFile} does not contain a valid CA certificate: the first one ${certProblems[0]?.text}`,
  );
}

/**
 * Warns if the peer certificate isn't signed by a CA in this member's own CA file. It isn't an
 * error, because other members may trust more CAs.
 */
async function checkPeerAuthority({ peerTls }: MemberConfig): Promise<string[]> {
  if (peerTls?.caFile === undefined) return [];
  const { certFile, caFile } = peerTls;
  const chain = certificatesIn(await readTextOf('certificate', certFile), certFile);
  const trusted = certificatesIn(await readTextOf('CA certificate', caFile), caFile);
  const isTrusted = chain.some((one) =>
    trusted.some((ca) => one.raw.equals(ca.raw) || one.verify(ca.publicKey)),
  );
  if (isTrusted) return [];
  return [
    `${certFile} is not signed by any CA in ${caFile}, so members that use this CA file will reject this member`,
  ];
}

/**
 * Returns true if the directory holds no member yet.
 * @throws DataDirectoryError if it belongs to another member.
 */
function isUnused(disk: SystemDisk, { name, join, initialClusterToken }: MemberConfig): boolean {
  refuseUnfinished(disk);
  refuseSuperseded(disk);
  const found = readDataDirectory(disk);
  if (found?.complete !== true) return true;
  const token = join === undefined ? initialClusterToken : undefined;
  checkDataDirectory(disk, found.identity, { name, token });
  return false;
}

/**
 * @throws Error if the directory is marked as removed or superseded. No peers are contacted, so
 * this can't tell whether the member has since been replaced.
 */
function refuseSuperseded(disk: SystemDisk): void {
  const reason = readSupersededReason(disk);
  if (reason === undefined) return;
  throw new Error(
    `this member will not start unless it has been added to a cluster again: ${stayDownMessage(disk, reason)}`,
  );
}

/** @throws Error for an etcd data directory, which would otherwise be treated as empty. */
export function refuseEtcdDirectory(dataDir: string): void {
  const has = (name: string): boolean => existsSync(path.join(dataDir, name));
  // Look for the snapshot directory too, because etcd's --wal-dir moves the WAL elsewhere.
  const found = ['member/wal', 'member/snap'].find(has);
  if (found === undefined || has(identityFile)) return;
  throw new Error(
    `${dataDir} is an etcd data directory (it contains ${found}), which Lockstep cannot ` +
      'read. Choose a different --data-dir, then copy the keys from the running etcd cluster',
  );
}

export async function openCredentials(config: MemberConfig): Promise<SystemCredentials> {
  const { authToken, authTokenTtl } = config;
  try {
    return await SystemCredentials.open({ authToken, simpleTtlMs: authTokenTtl * 1000 });
  } catch (error) {
    throw new ConfigError([`--auth-token: ${messageOf(error)}`]);
  }
}
