/** The settings, the certificate and the data of a member that the package runs. */
import { X509Certificate } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { type Authority, type Issued, issue } from '../certificates/certificate.ts';
import { type PlannedFile, publicMode, secretMode } from './changes.ts';
import type { MemberAddress } from './member-address.ts';
import type { Paths } from './paths.ts';
import { activeLines, isMarked, markIn, markOf } from './settings-file.ts';

export const ofMember = { mode: secretMode, owner: 'lockstep' };
const packagedLines = ['data-dir: /var/lib/lockstep', 'listen: 127.0.0.1:2379'];

/** Returns whether the settings differ from those of the package. */
export function hasOwnSettings(settings: string | undefined): boolean {
  return activeLines(settings).some((line) => !packagedLines.includes(line));
}

/** The file system creates these, or a member that fails to start. */
const notData = /^(lost\+found|lock\.(info|sock)|\.writable-\d+|gave-way\.txt)$/;

export function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).then(
    (names) => names.filter((name) => !notData.test(name)),
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    },
  );
}

/** The certificate is valid as long as its CA. */
export function memberCertificate(ca: Authority, { host }: MemberAddress): Issued {
  const validTo = new Date(new X509Certificate(ca.cert).validTo);
  return issue(ca, { commonName: 'member', usages: ['server', 'client'], hosts: [host], validTo });
}

export function certificateFiles(paths: Paths, { cert, key }: Issued): PlannedFile[] {
  return [
    { path: paths.memberCert, text: cert, mode: publicMode },
    { path: paths.memberKey, text: key, ...ofMember },
  ];
}

interface Settings {
  readonly name: string;
  readonly address: MemberAddress;
  /** The peer addresses of the other members. Missing for the first member. */
  readonly join?: readonly string[] | undefined;
}

/** @param earlier the file of an earlier command. The settings that a person has added to it are kept. */
export function settingsFile(
  paths: Paths,
  { name, address: { client, peer, listen }, join }: Settings,
  earlier?: string,
): PlannedFile {
  const isNamed = listen.client !== client;
  const settings = {
    name,
    'data-dir': paths.data,
    listen: listen.client,
    'peer-listen': listen.peer,
    advertise: isNamed ? client : undefined,
    'peer-advertise': isNamed ? peer : undefined,
    join: join?.join(),
    'cert-file': paths.memberCert,
    'key-file': paths.memberKey,
    'peer-cert-file': paths.memberCert,
    'peer-key-file': paths.memberKey,
    'peer-trusted-ca-file': paths.ca,
  };
  const own = Object.entries(settings).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}: ${JSON.stringify(value)}`,
  );
  const added = (isMarked(earlier) ? earlier.trimEnd().split('\n') : []).filter(
    (line) => !Object.hasOwn(settings, line.split(':')[0] ?? '') && markIn(line) === undefined,
  );
  const mark = markOf(join === undefined ? 'member init' : 'member join');
  return { path: paths.member, text: [mark, ...own, ...added, ''].join('\n'), mode: publicMode };
}

/** Returns whether the settings give the member this peer address. */
export function isAtAddress(settings: string, { peer }: Pick<MemberAddress, 'peer'>): boolean {
  return activeLines(settings).some(
    (line) => /^peer-(?:listen|advertise): *["']?([^"'\s]+)/.exec(line)?.[1] === peer,
  );
}
