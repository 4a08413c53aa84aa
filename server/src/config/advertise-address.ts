/**
 * Advertise addresses, which other hosts connect to. A port bound to a wildcard address needs one.
 */
import { splitAddress } from './setting-kinds.ts';
import { type SettingWording, settingVariable } from './settings.ts';
import { defaultVariable } from './sources.ts';

const listenKeys = { advertise: 'listen', peerAdvertise: 'peerListen' } as const;

type AdvertiseKey = keyof typeof listenKeys;
type Addresses = { readonly [Key in AdvertiseKey | 'listen' | 'peerListen']?: string | undefined };

/** Returns true if the user has left a port's addresses to the container image. */
export function usesImageDefault(
  key: AdvertiseKey,
  given: Addresses,
  nameOf: SettingWording,
): boolean {
  const source = listenKeys[key];
  return given[key] === undefined && isImageDefault(source, nameOf);
}

export function isImageDefault(
  key: Parameters<SettingWording>[0],
  nameOf: SettingWording,
): boolean {
  return nameOf(key) === defaultVariable(key);
}

/** Returns an error message if other hosts could not connect to the advertised address. */
export function wildcardProblem(
  key: AdvertiseKey,
  given: Addresses,
  nameOf: SettingWording,
): string | undefined {
  const source = listenKeys[key];
  const advertised = given[key];
  if (!isWildcard(advertised ?? given[source] ?? '')) return undefined;
  if (usesImageDefault(key, given, nameOf)) {
    return `in a container, ${settingVariable(key)} must be set to an address that other hosts can reach`;
  }
  return advertised === undefined
    ? `${nameOf(source)} is a wildcard address, so ${nameOf(key)} must be set to an address that other hosts can reach`
    : `${nameOf(key)} is ${advertised}, which other hosts cannot connect to; use this host's own address`;
}

export function isWildcard(checked: string): boolean {
  const { host } = splitAddress(checked);
  return host === '0.0.0.0' || host === '::';
}

export function isLoopback(host: string): boolean {
  return /^(::1|localhost|(::ffff:)?127(\.\d+){1,3})$/.test(host);
}

/**
 * Replaces a wildcard host with the host of `other`, another address of this process, or with
 * 127.0.0.1.
 */
export function reachableAddress(address: string, other = '127.0.0.1:0'): string {
  return isWildcard(address) ? `${hostPart(other)}:${portOf(address)}` : address;
}

export function portOf(checked: string): number {
  return splitAddress(checked).port;
}

export function hostPart(checked: string): string {
  return checked.slice(0, checked.lastIndexOf(':'));
}
