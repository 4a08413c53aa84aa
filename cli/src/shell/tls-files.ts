import { readFileSync } from 'node:fs';
import type { ClientTls } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal/base';
import { UsageError } from './failure.ts';
import type { Io } from './io.ts';

export interface TlsFiles {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

const names = ['cacert', 'cert', 'key'] as const;

/**
 * Reads the TLS files. Options override LOCKSTEP_ variables, which override ETCDCTL_ variables. Returns undefined if none
 * are set; https endpoints are then verified with Node's root certificates.
 * @param before prefix of the options for a second cluster, such as `etcd-`. The variables apply to the first one only.
 * @throws UsageError for a certificate without a key; Error if a file cannot be read.
 */
export function readTlsFiles(
  options: TlsFiles,
  env: Io['env'],
  before = '',
): ClientTls | undefined {
  const files = names.map((name) => fileOf(name, options, { env, before }));
  const [ca, cert, key] = files;
  if (cert !== undefined && key === undefined) {
    throw new UsageError(
      `${cert.from} requires --${before}key, the private key of the certificate`,
    );
  }
  if (key !== undefined && cert === undefined) {
    throw new UsageError(`${key.from} requires --${before}cert, the certificate of this key`);
  }
  if (ca === undefined && cert === undefined) return undefined;
  return {
    ca: ca && read(ca),
    cert: cert && read(cert),
    key: key && read(key),
  };
}

interface NamedFile {
  readonly file: string;
  readonly from: string;
}

function fileOf(
  name: (typeof names)[number],
  options: TlsFiles,
  { env, before }: { readonly env: Io['env']; readonly before: string },
): NamedFile | undefined {
  if (before !== '') {
    const file = options[name];
    return file ? { file, from: `--${before}${name}` } : undefined;
  }
  const upper = name.toUpperCase();
  // In a command of `lockstep watch`, LOCKSTEP_KEY is the key of the event.
  const isOfEvent = name === 'key' && env.LOCKSTEP_KEY === env.LOCKSTEP_EVENT_KEY;
  const sources = [
    [`--${name}`, options[name]],
    [`LOCKSTEP_${upper}`, isOfEvent ? undefined : env[`LOCKSTEP_${upper}`]],
    [`LOCKSTEP_TLS_${upper}`, name === 'key' ? env.LOCKSTEP_TLS_KEY : undefined],
    [`ETCDCTL_${upper}`, env[`ETCDCTL_${upper}`]],
  ] as const;
  for (const [from, file] of sources) if (file) return { file, from };
  return undefined;
}

function read({ file, from }: NamedFile): string {
  try {
    const text = readFileSync(file, 'utf8');
    // Node would take it for no file, and trust its default authorities.
    if (text === '') throw new Error('it is empty');
    return text;
  } catch (error) {
    const reason = messageOf(error);
    throw new Error(`cannot read ${file} (${from}): ${reason}`, { cause: error });
  }
}
