/** The token with which a host joins a fleet. It holds a password, so no message quotes it. */
import type { StoreAccess } from '../../setup/store-access.ts';
import { decodeSecret, encodeSecret, isSingleLine } from '../../setup/token-encoding.ts';

export interface Token extends StoreAccess {
  readonly group: string;
}

export const tokenPrefix = 'lockstep-join-';

export function encodeToken(token: Token): string {
  return encodeSecret(tokenPrefix, token);
}

/** @returns undefined unless the text is a complete token. */
export function decodeToken(text: string): Token | undefined {
  return decodeSecret(tokenPrefix, text, isToken);
}

function isToken({ endpoints, group, ca = '', login }: Token): boolean {
  const lines = [...endpoints, group, ...(login ? [login.name, login.password] : [])];
  return endpoints.length > 0 && typeof ca === 'string' && lines.every(isSingleLine);
}

/**
 * Returns whether both have the same CA or share an endpoint. Members come and go, so the CA
 * identifies a store better than its addresses do.
 */
export function isSameStore(one: StoreAccess, other: StoreAccess): boolean {
  if (one.ca !== undefined && one.ca === other.ca) return true;
  return one.endpoints.some((endpoint) => other.endpoints.includes(endpoint));
}
