/** Checks the files that a member or a gateway needs. */

import { existsSync } from 'node:fs';
import path from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import { refuseUnfinished } from '../backup/old-files.ts';
import { ConfigError, type GatewayConfig, type MemberConfig } from '../config/config.ts';
import { SystemCredentials } from '../io/credentials.ts';
import { SystemDisk } from '../io/system-disk.ts';
import { TlsIdentity } from '../io/tls/tls-identity.ts';
import { checkDataDirectory, readDataDirectory } from '../storage/data-directory.ts';
import { openTls, readUpstreamTls } from './certificates.ts';
import { logOver } from './log.ts';

export interface CheckedMember {
  /** True if the data directory contains no member yet. */
  readonly isNew: boolean;
  readonly warnings: readonly string[];
}

/**
 * Checks the data directory, certificates and keys of a member without starting it or changing a file. The member may
 * be running.
 * @throws Error that `runMember` would also throw.
 */
export async function checkMember(config: MemberConfig): Promise<CheckedMember> {
  refuseEtcdDirectory(config.dataDir);
  const disk = new SystemDisk(config.dataDir, 'read');
  const isNew = !existsSync(disk.location) || isUnused(disk, config);
  const warnings: string[] = [];
  const warn = (_: object, sentence: string): void => {
    warnings.push(sentence);
  };
  (await openTls(config, logOver({ info: () => {}, warn, error: warn }, config.name))).close();
  await (await openCredentials(config)).close();
  return { isNew, warnings };
}

/**
 * Checks the certificates and keys of a gateway without connecting to the upstream cluster.
 * @returns warnings.
 * @throws Error (rejects) that names the file.
 */
export async function checkGateway({
  clientTls,
  upstreamTls,
}: GatewayConfig): Promise<readonly string[]> {
  const warnings: string[] = [];
  const warned = (sentence: string): void => {
    warnings.push(sentence);
  };
  if (clientTls !== undefined) await TlsIdentity.open(clientTls, { reloaded: () => {}, warned });
  if (upstreamTls !== undefined) await readUpstreamTls(upstreamTls);
  return warnings;
}

/** @throws DataDirectoryError if the directory belongs to another member. */
function isUnused(disk: SystemDisk, { name, join, initialClusterToken }: MemberConfig): boolean {
  refuseUnfinished(disk);
  const found = readDataDirectory(disk);
  if (found?.complete !== true) return true;
  const token = join === undefined ? initialClusterToken : undefined;
  checkDataDirectory(disk, found.identity, { name, token });
  return false;
}

/** The data directory of an etcd would otherwise be treated as empty. @throws Error */
export function refuseEtcdDirectory(dataDir: string): void {
  if (!existsSync(path.join(dataDir, 'member', 'wal'))) return;
  throw new Error(
    `${dataDir} is the data directory of an etcd (it contains member/wal), which Lockstep cannot read: choose another with ` +
      '--data-dir, and copy the keys from the running etcd',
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
