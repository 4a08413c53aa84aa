import { access, mkdir, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { formatAddress, shellQuoted } from '@lockstep/client/internal/base';
import { UsageError } from '../framework/index.ts';
import { createAuthority, type IssuedCertificate, isHostName, issue } from './certificate.ts';

const dayMs = 24 * 60 * 60 * 1_000;
const authorityDays = 3_650;
/** Browsers reject server certificates that are valid for longer. */
const certificateDays = 397;
/**
 * The peer certificate's common name. Members check it, because the same CA also signs client
 * certificates.
 */
const peerName = 'lockstep-peer';
const keyMode = 0o600;
const commonNameCharactersMax = 64;

/** Writes a CA and certificates for a server, a peer and a client. Returns how to use them. */
export async function writeDevCertificates(
  dir: string,
  hostList: string,
  client: string,
): Promise<string> {
  const hosts = checkedHosts(hostList);
  if (client === '' || [...client].length > commonNameCharactersMax) {
    throw new UsageError(`--client must be 1 to ${commonNameCharactersMax} characters long`);
  }
  const files = filesOf(await createAll(hosts, client));
  await refuseToReplace(dir, files);
  await mkdir(dir, { recursive: true });
  for (const { name, pem, isSecret } of files) {
    // The flag wx fails if the file was created since the check.
    await writeFile(join(dir, name), pem, { flag: 'wx', mode: isSecret ? keyMode : 0o644 });
  }
  return usageText(dir, hosts, client, files);
}

function checkedHosts(given: string): string[] {
  const hosts = given
    .split(',')
    .map((host) => host.trim())
    .filter((host) => host !== '');
  if (hosts.length === 0)
    throw new UsageError('--hosts is empty; specify at least one host, such as localhost');
  for (const host of hosts) {
    if (isIP(host) !== 0 || isHostName(host)) continue;
    throw new UsageError(
      `--hosts contains "${host}", which is not a hostname or IP address; omit ports and schemes`,
    );
  }
  return [...new Set(hosts)];
}

type NamedCertificates = Readonly<Record<'ca' | 'server' | 'peer' | 'client', IssuedCertificate>>;

async function createAll(hosts: readonly string[], client: string): Promise<NamedCertificates> {
  const now = Date.now();
  const validTo = new Date(now + certificateDays * dayMs);
  const ca = await createAuthority('Lockstep try-out CA', new Date(now + authorityDays * dayMs));
  return {
    ca,
    server: await issue(ca, { commonName: 'lockstep-server', usages: ['server'], hosts, validTo }),
    // Members are servers and clients of each other.
    peer: await issue(ca, { commonName: peerName, usages: ['server', 'client'], hosts, validTo }),
    client: await issue(ca, { commonName: client, usages: ['client'], validTo }),
  };
}

interface PemFile {
  readonly name: string;
  readonly pem: string;
  readonly isSecret: boolean;
}

function filesOf(all: NamedCertificates): PemFile[] {
  return Object.entries(all).flatMap(([name, { cert, key }]) => [
    { name: `${name}.pem`, pem: cert, isSecret: false },
    { name: `${name}-key.pem`, pem: key, isSecret: true },
  ]);
}

async function refuseToReplace(dir: string, files: readonly PemFile[]): Promise<void> {
  const existing: string[] = [];
  for (const { name } of files) {
    const exists = await access(join(dir, name)).then(
      () => true,
      () => false,
    );
    if (exists) existing.push(name);
  }
  if (existing.length === 0) return;
  throw new Error(
    `${dir} already contains ${existing.join(', ')}: choose another --dir, or move these files aside`,
  );
}

function usageText(
  dir: string,
  hosts: readonly string[],
  client: string,
  files: readonly PemFile[],
): string {
  const at = (name: string): string => shellQuoted(join(dir, name));
  const names = files.map(({ name }) => name).join(', ');
  // Prefer the default listen address of members.
  const host = hosts.includes('127.0.0.1') ? '127.0.0.1' : (hosts[0] ?? '');
  const address = formatAddress({ host, port: 2379 });
  return `Wrote ${names} to ${shellQuoted(dir)}.
The server and peer certificates are for ${hosts.join(', ')}; the client certificate is for "${client}". Valid for ${certificateDays} days.
Use them only for testing: anyone who can read ca-key.pem can issue trusted certificates.

To start a member that requires client certificates:
  lockstep serve --cert-file ${at('server.pem')} --key-file ${at('server-key.pem')} \\
    --trusted-ca-file ${at('ca.pem')} --client-cert-auth

In a cluster, start each member with these flags as well:
    --peer-cert-file ${at('peer.pem')} --peer-key-file ${at('peer-key.pem')} \\
    --peer-trusted-ca-file ${at('ca.pem')} --peer-cert-allowed-cn ${peerName}

In another shell:
  lockstep put hello tls --endpoints https://${address} \\
    --cacert ${at('ca.pem')} --cert ${at('client.pem')} --key ${at('client-key.pem')}
  etcdctl get hello --endpoints https://${address} \\
    --cacert ${at('ca.pem')} --cert ${at('client.pem')} --key ${at('client-key.pem')}
  curl https://${address}/v1/kv/hello \\
    --cacert ${at('ca.pem')} --cert ${at('client.pem')} --key ${at('client-key.pem')}
`;
}
