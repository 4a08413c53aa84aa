/** Parses and generates member.yaml, the configuration of the member that lockstep.service runs. */
import { formatAddress, parseAddress } from '@lockstep/client/internal/base';
import { activeLines, hasSetupMarker, markerIn, markerOf } from '../host-files/env-file.ts';
import type { Paths } from '../host-files/paths.ts';
import { type PlannedFile, publicMode, secretMode } from './host-changes.ts';
import type { MemberAddress } from './member-address.ts';

export const ownedByMember = { mode: secretMode, owner: 'lockstep' };
export const packagedDataDir = '/var/lib/lockstep';
const packagedLines = [`data-dir: ${packagedDataDir}`, 'listen: 127.0.0.1:2379'];

/**
 * Returns whether member.yaml differs from the packaged default. Ignores `data-dir`, because an
 * operator may choose the disk before setup.
 */
export function hasCustomSettings(settings: string | undefined): boolean {
  return activeLines(settings).some(
    (line) => !packagedLines.includes(line) && keyOf(line) !== 'data-dir',
  );
}

interface Settings {
  readonly name: string;
  readonly address: MemberAddress;
  /** The peer addresses of the other members. Missing for the first member. */
  readonly join?: readonly string[] | undefined;
}

/**
 * Returns the member.yaml to write.
 * @param earlier the current file. Everything in it is kept, except for the name, the peers to join
 * and, if the member moves, its addresses.
 */
export function settingsFile(
  paths: Paths,
  { name, address, join }: Settings,
  earlier = '',
): PlannedFile {
  const { client, peer, listen } = address;
  const usesHostName = listen.client !== client;
  const addresses = {
    listen: listen.client,
    'peer-listen': listen.peer,
    advertise: usesHostName ? client : undefined,
    'peer-advertise': usesHostName ? peer : undefined,
  };
  const defaults = {
    'data-dir': paths.data,
    'cert-file': paths.memberCert,
    'key-file': paths.memberKey,
    'peer-cert-file': paths.memberCert,
    'peer-key-file': paths.memberKey,
    'peer-trusted-ca-file': paths.ca,
  };
  const isGenerated = hasSetupMarker(earlier) && hasCustomSettings(earlier);
  const kept = entriesIn(earlier).filter((entry) =>
    isGenerated
      ? markerIn(entry) === undefined
      : /^[^#\s]/.test(entry) && !packagedLines.includes(entry),
  );
  const missing = Object.entries(defaults).filter(
    ([key]) => !isGenerated && !kept.map(keyOf).includes(key),
  );
  const changes = {
    name,
    ...(isAtAddress(earlier, address) ? {} : addresses),
    join: join?.join(),
    ...Object.fromEntries(missing),
  };
  const written = Object.entries(changes).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}: ${JSON.stringify(value)}`,
  );
  const others = kept.filter((entry) => !Object.hasOwn(changes, keyOf(entry)));
  const mark = markerOf(join === undefined ? 'member init' : 'member join');
  return {
    path: paths.member,
    text: [mark, ...written, ...others, ''].join('\n'),
    mode: publicMode,
  };
}

/** Splits YAML into its comments and top-level settings, each with its continuation lines. */
function entriesIn(settings: string): string[] {
  return settings.trimEnd().split(/\r?\n(?![ \t]+[^#\s]|- )/);
}

function keyOf(entry: string): string {
  return entry.split(':')[0]?.trim() ?? '';
}

/** Returns the value of a setting that contains no spaces. */
function valueIn(settings: string | undefined, key: string): string | undefined {
  return new RegExp(`^${key}: *["']?([^"'\\s]+)`, 'm').exec(settings ?? '')?.[1];
}

export function nameIn(settings: string | undefined): string | undefined {
  return valueIn(settings, 'name');
}

export function listenAddressIn(settings: string | undefined): string | undefined {
  return valueIn(settings, 'listen');
}

/** Returns the member's address in the form of `--address`, if the settings name one. */
export function addressIn(settings: string | undefined): string | undefined {
  const peer = parseAddress(
    valueIn(settings, 'peer-advertise') ?? valueIn(settings, 'peer-listen') ?? '',
  );
  if (peer === undefined || ['0.0.0.0', '::'].includes(peer.host)) return undefined;
  return formatAddress({ host: peer.host, port: peer.port - 1 });
}

/** Returns whether the settings give the member this peer address. */
export function isAtAddress(settings: string, { peer }: Pick<MemberAddress, 'peer'>): boolean {
  return activeLines(settings).some(
    (line) => /^peer-(?:listen|advertise): *["']?([^"'\s]+)/.exec(line)?.[1] === peer,
  );
}
