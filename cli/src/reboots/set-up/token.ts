/** The token with which a host joins a fleet. It holds a password, so no message quotes it. */
import type { Access } from '../../set-up/access.ts';
import { decodeWord, encodeWord, isLine } from '../../set-up/secret-word.ts';

export interface Token extends Access {
  readonly group: string;
}

export const tokenPrefix = 'lockstep-join-';

export function encodeToken(token: Token): string {
  return encodeWord(tokenPrefix, token);
}

/** @returns undefined unless the text is a complete token. */
export function decodeToken(text: string): Token | undefined {
  return decodeWord(tokenPrefix, text, isToken);
}

function isToken({ endpoints, group, ca = '', login }: Token): boolean {
  const lines = [...endpoints, group, ...(login ? [login.name, login.password] : [])];
  return endpoints.length > 0 && typeof ca === 'string' && lines.every(isLine);
}

/** Members come and go, so the CA identifies a store better than its addresses do. */
export function isSameStore(one: Access, other: Access): boolean {
  if (one.ca !== undefined && one.ca === other.ca) return true;
  return one.endpoints.some((endpoint) => other.endpoints.includes(endpoint));
}
