/** The TLS settings of the client port and the peer port, with etcd's names. */
import * as z from 'zod';
import { list, text, yesOrNo } from './setting-kinds.ts';

/** The TLS settings for one port. */
export interface TlsSettings {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile?: string | undefined;
  readonly crlFile?: string | undefined;
  readonly allowedNames?:
    | { readonly kind: 'cn' | 'hostname'; readonly names: readonly string[] }
    | undefined;
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly maxVersion: 'TLSv1.2' | 'TLSv1.3';
  /** Allowed ciphers in OpenSSL format; undefined uses Node's defaults. */
  readonly ciphers?: string | undefined;
}

/** A port without TLS settings is plaintext. */
export interface TlsConfig {
  readonly clientTls?: TlsSettings | undefined;
  readonly peerTls?: TlsSettings | undefined;
}

const versions = ['TLS1.2', 'TLS1.3'] as const;
const version = z.enum(versions, `must be ${versions.join(' or ')}`);

/**
 * Refuses an empty list, which would allow every certificate and is probably caused by an unset
 * variable in a script.
 */
const allowedNames = list.refine(
  (names) => names.length > 0,
  'must list at least one name; otherwise any certificate signed by the CA is accepted',
);

export const tlsSchema = {
  certFile: text.optional(),
  keyFile: text.optional(),
  trustedCaFile: text.optional(),
  clientCertAuth: yesOrNo.optional(),
  clientCrlFile: text.optional(),
  clientCertAllowedCn: allowedNames.optional(),
  clientCertAllowedHostname: allowedNames.optional(),
  peerCertFile: text.optional(),
  peerKeyFile: text.optional(),
  /** Null if members encrypt their connections without verifying each other. */
  peerTrustedCaFile: text.nullable().optional(),
  peerClientCertAuth: yesOrNo.optional(),
  peerAllowPlaintext: yesOrNo.optional(),
  peerCrlFile: text.optional(),
  peerCertAllowedCn: allowedNames.optional(),
  peerCertAllowedHostname: allowedNames.optional(),
  tlsMinVersion: version.optional(),
  tlsMaxVersion: version.optional(),
  cipherSuites: list
    .transform((names, context): string | undefined => {
      const { ciphers, problem } = opensslCiphers(names);
      if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
      return ciphers;
    })
    .optional(),
} as const;

type TlsInput = { readonly [Key in keyof typeof tlsSchema]?: z.infer<(typeof tlsSchema)[Key]> };
type Key = keyof typeof tlsSchema;

interface Diagnostics {
  readonly problems: string[];
  readonly warnings: string[];
  nameOf(key: Key): string;
}

/** Returns the TLS settings of both ports. Adds invalid combinations to `problems`. */
export function tlsConfig(given: TlsInput, found: Diagnostics): TlsConfig {
  const { problems, warnings, nameOf } = found;
  const { tlsMinVersion = 'TLS1.2', tlsMaxVersion = 'TLS1.3' } = given;
  if (tlsMinVersion > tlsMaxVersion) {
    problems.push(
      `${nameOf('tlsMinVersion')} (${tlsMinVersion}) must not be higher than ${nameOf('tlsMaxVersion')} (${tlsMaxVersion})`,
    );
  }
  const clientTls = portTls(given, clientKeys, found);
  const peerTls = portTls(given, peerKeys, found);
  const { certFile, keyFile, trustedCaFile, clientCertAuth } = given;
  if (certFile !== undefined && keyFile !== undefined) {
    if (clientCertAuth === true && trustedCaFile === undefined) {
      problems.push(
        `${nameOf('clientCertAuth')} requires ${nameOf('trustedCaFile')}, the CA certificates used to verify clients`,
      );
    }
    if (clientCertAuth === false && trustedCaFile !== undefined) {
      warnings.push(
        `${nameOf('clientCertAuth')} is false, but client certificates are still required because ${nameOf('trustedCaFile')} is set (as in etcd)`,
      );
    }
  }
  if (peerTls !== undefined) checkPeers(given, found);
  if (given.peerAllowPlaintext === true && given.peerCertFile === undefined) {
    problems.push(
      `${nameOf('peerAllowPlaintext')} is for moving a cluster to peer TLS, so it requires ${nameOf('peerCertFile')}`,
    );
  }
  return { clientTls, peerTls };
}

function checkPeers(
  { peerTrustedCaFile, peerClientCertAuth }: TlsInput,
  { problems, warnings, nameOf }: Diagnostics,
): void {
  const authority = nameOf('peerTrustedCaFile');
  if (peerTrustedCaFile === undefined) {
    problems.push(
      `${nameOf('peerCertFile')} requires ${authority} so that members can verify each other`,
    );
  } else if (peerTrustedCaFile !== null) {
    if (peerClientCertAuth !== false) return;
    warnings.push(`${nameOf('peerClientCertAuth')} is false, but members always verify each other`);
  } else if (peerClientCertAuth === true) {
    problems.push(`${nameOf('peerClientCertAuth')} requires ${authority}`);
  } else {
    warnings.push(
      'peer connections are encrypted but not authenticated, so anyone who can reach ' +
        `a peer port can act as a member; set ${nameOf('peerCertFile')} and ${authority}`,
    );
  }
}

/** The names of the TLS settings of a port. */
interface PortKeys {
  readonly cert: Key & ('certFile' | 'peerCertFile');
  readonly key: Key & ('keyFile' | 'peerKeyFile');
  readonly ca: Key & ('trustedCaFile' | 'peerTrustedCaFile');
  readonly crl: Key & ('clientCrlFile' | 'peerCrlFile');
  readonly cn: Key & ('clientCertAllowedCn' | 'peerCertAllowedCn');
  readonly hostname: Key & ('clientCertAllowedHostname' | 'peerCertAllowedHostname');
  readonly auth: Key & ('clientCertAuth' | 'peerClientCertAuth');
}

const clientKeys: PortKeys = {
  cert: 'certFile',
  key: 'keyFile',
  ca: 'trustedCaFile',
  crl: 'clientCrlFile',
  cn: 'clientCertAllowedCn',
  hostname: 'clientCertAllowedHostname',
  auth: 'clientCertAuth',
};

const peerKeys: PortKeys = {
  cert: 'peerCertFile',
  key: 'peerKeyFile',
  ca: 'peerTrustedCaFile',
  crl: 'peerCrlFile',
  cn: 'peerCertAllowedCn',
  hostname: 'peerCertAllowedHostname',
  auth: 'peerClientCertAuth',
};

function portTls(
  given: TlsInput,
  keys: PortKeys,
  { problems, nameOf }: Diagnostics,
): TlsSettings | undefined {
  const [certFile, keyFile] = [given[keys.cert], given[keys.key]];
  const [caFile, crlFile] = [given[keys.ca] ?? undefined, given[keys.crl]];
  const [cn, hostname] = [given[keys.cn], given[keys.hostname]];
  if (certFile === undefined || keyFile === undefined) {
    const [has, lacks] = certFile === undefined ? [keys.key, keys.cert] : [keys.cert, keys.key];
    const others = [keys.key, keys.ca, keys.crl, keys.cn, keys.hostname, keys.auth] as const;
    const other = others.find((key) => given[key] !== undefined && given[key] !== false);
    // Report one problem per port, and a missing file first.
    if (given[has] !== undefined) problems.push(`${nameOf(has)} also requires ${nameOf(lacks)}`);
    else if (other !== undefined) {
      problems.push(
        `${nameOf(other)} enables TLS, which requires ${nameOf(keys.cert)} and ${nameOf(keys.key)}`,
      );
    }
    return undefined;
  }
  for (const key of [keys.crl, keys.cn, keys.hostname] as const) {
    if (given[key] !== undefined && caFile === undefined) {
      problems.push(
        `${nameOf(key)} requires ${nameOf(keys.ca)}; without it, clients are not asked for a certificate`,
      );
    }
  }
  if (cn !== undefined && hostname !== undefined) {
    problems.push(`${nameOf(keys.cn)} and ${nameOf(keys.hostname)} are mutually exclusive`);
  }
  const names = cn ?? hostname;
  const kind = cn === undefined ? ('hostname' as const) : ('cn' as const);
  const { tlsMinVersion = 'TLS1.2', tlsMaxVersion = 'TLS1.3' } = given;
  return {
    certFile,
    keyFile,
    caFile,
    crlFile,
    allowedNames: names === undefined ? undefined : { kind, names },
    minVersion: nodeVersions[tlsMinVersion],
    maxVersion: nodeVersions[tlsMaxVersion],
    ciphers: given.cipherSuites,
  };
}

const nodeVersions = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;

/** Maps etcd's cipher suite names (as used by Go and IANA) to OpenSSL's. */

const tls13 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

const tls12: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
};

/**
 * Returns the ciphers in the order given, or the problem with a name. As in etcd, a list without
 * suites of TLS 1.3 does not restrict TLS 1.3. An empty list means the defaults.
 */
function opensslCiphers(names: readonly string[]): {
  readonly ciphers?: string;
  readonly problem?: string;
} {
  if (names.length === 0) return {};
  const unknown = names.find((name) => !tls13.includes(name) && tls12[name] === undefined);
  if (unknown !== undefined) {
    return {
      problem: `includes "${unknown}", which is unknown or no longer secure; use cipher suite names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`,
    };
  }
  const newer = names.filter((name) => tls13.includes(name));
  const older = names.flatMap((name) => tls12[name] ?? []);
  return { ciphers: [...(newer.length === 0 ? tls13 : newer), ...older].join(':') };
}
