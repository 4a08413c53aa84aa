import { createHmac, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { messageOf, parseDuration } from '@lockstep/client/internal/base';
import type { AsyncTokens, Credentials, Tokens } from '../io-interfaces.ts';
import { PasswordThread } from './password-thread.ts';
import { SimpleTokens } from './simple-tokens.ts';

export interface SystemCredentialsOptions {
  /** The value of `--auth-token`. */
  readonly authToken: string;
  readonly simpleTtlMs: number;
}

export function generateSecret(): string {
  return randomBytes(32).toString('base64url');
}

export class SystemCredentials implements Credentials {
  readonly tokens: Tokens | AsyncTokens;
  readonly tickets: Tokens;
  readonly #passwords = new PasswordThread();
  /** The HMAC key for fingerprints. It is random per process, so they are useless anywhere else. */
  readonly #key = randomBytes(32);

  constructor(tokens: Tokens | AsyncTokens) {
    this.tokens = tokens;
    this.tickets = new SimpleTokens(tokens.ttlMs);
  }

  static async open(options: SystemCredentialsOptions): Promise<SystemCredentials> {
    return new SystemCredentials(await tokensOf(options));
  }

  hash(password: string): Promise<string> {
    return this.#passwords.hash(password);
  }

  matches(password: string, hash: string): Promise<boolean> {
    return this.#passwords.matches(password, hash);
  }

  generateSecret(): string {
    return generateSecret();
  }

  fingerprint(text: string): string {
    return createHmac('sha256', this.#key).update(text).digest('base64');
  }

  close(): Promise<void> {
    return this.#passwords.close();
  }
}

const jwtOptions = ['sign-method', 'pub-key', 'priv-key', 'ttl'];

async function tokensOf({
  authToken,
  simpleTtlMs,
}: SystemCredentialsOptions): Promise<Tokens | AsyncTokens> {
  const [kind, ...pairs] = authToken.split(',').map((part) => part.trim());
  if (kind === 'simple') {
    if (pairs.length > 0)
      throw new Error('simple tokens take no options; set their lifetime with --auth-token-ttl');
    return new SimpleTokens(simpleTtlMs);
  }
  if (kind !== 'jwt') {
    throw new Error(`must be simple, or jwt,sign-method=...,priv-key=FILE; got "${authToken}"`);
  }
  const given = new Map<string, string>();
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    const name = pair.slice(0, Math.max(0, at));
    if (at < 1 || !jwtOptions.includes(name) || given.has(name)) {
      throw new Error(
        `jwt accepts the options ${jwtOptions.join('=, ')}=, each at most once; got "${pair}"`,
      );
    }
    given.set(name, pair.slice(at + 1));
  }
  const signMethod = given.get('sign-method');
  if (signMethod === undefined) throw new Error('jwt requires sign-method=, for example RS256');
  const { JwtTokens } = await import('./jwt-tokens.ts');
  return new JwtTokens({
    signMethod,
    publicKey: await keyFile('pub-key', given.get('pub-key')),
    privateKey: await keyFile('priv-key', given.get('priv-key')),
    ttlMs: ttlMsOf(given.get('ttl') ?? '5m'),
  });
}

async function keyFile(name: string, path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    const reason = messageOf(error);
    throw new Error(`cannot read the ${name} file: ${reason}`);
  }
}

function ttlMsOf(text: string): number {
  const ms = parseDuration(text) ?? 0;
  if (ms < 1_000) {
    throw new Error(
      `ttl must be a duration of at least one second, such as 10m or 1h30m; got "${text}"`,
    );
  }
  return ms;
}
