import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { messageOf } from '@lockstep/client/internal/base';
import { compactVerify, decodeJwt, type JWTPayload, SignJWT } from 'jose';
import type { AsyncTokens, TokenClaims, Verification } from '../io-interfaces.ts';

/** The type of key for each signature algorithm (RFC 7518, RFC 8037). */
const keyTypes: ReadonlyMap<string, string> = new Map([
  ...['256', '384', '512'].flatMap((bits): [string, string][] => [
    [`HS${bits}`, 'secret'],
    [`RS${bits}`, 'rsa'],
    [`PS${bits}`, 'rsa'],
  ]),
  ['ES256', 'ec (prime256v1)'],
  ['ES384', 'ec (secp384r1)'],
  ['ES512', 'ec (secp521r1)'],
  ['EdDSA', 'ed25519'],
]);

const rsaBitsMin = 2_048;
/** The total length of the remembered tokens: about 10,000 with an RSA signature. */
const cachedLengthMax = 4 * 1024 * 1024;

export interface JwtOptions {
  readonly signMethod: string;
  /** The contents of the key files. For HMAC, `privateKey` is the secret. */
  readonly publicKey: string | undefined;
  readonly privateKey: string | undefined;
  readonly ttlMs: number;
}

interface Keys {
  readonly signing: KeyObject | undefined;
  readonly verifying: KeyObject;
}

/**
 * JSON Web Tokens (RFC 7519) with etcd's claims `username`, `revision` and `exp`. Any service with
 * the private key can issue tokens; members with only the public key verify them.
 */
export class JwtTokens implements AsyncTokens {
  readonly ttlMs: number;
  readonly #method: string;
  readonly #keys: Keys;
  /** Tokens with a valid signature, oldest first. etcd's clients send one with every request. */
  readonly #cache = new Map<string, Verification>();
  #cachedLength = 0;

  constructor(options: JwtOptions) {
    this.ttlMs = options.ttlMs;
    this.#method = options.signMethod;
    this.#keys = keysOf(options);
  }

  async issue({ user, revision, expiresAtMs }: TokenClaims): Promise<string | undefined> {
    if (this.#keys.signing === undefined) return undefined;
    return new SignJWT({ username: user, revision, exp: Math.floor(expiresAtMs / 1000) })
      .setProtectedHeader({ alg: this.#method, typ: 'JWT' })
      .sign(this.#keys.signing);
  }

  verify(token: string): Verification | Promise<Verification> {
    return this.#cache.get(token) ?? this.#verifyNew(token);
  }

  async #verifyNew(token: string): Promise<Verification> {
    try {
      // `jwtVerify` would reject an expired token, which may still renew leases.
      await compactVerify(token, this.#keys.verifying, { algorithms: [this.#method] });
      const verification = { claims: claimsOf(decodeJwt(token)) };
      if (verification.claims !== undefined) this.#remember(token, verification);
      return verification;
    } catch {
      return { claims: undefined };
    }
  }

  #remember(token: string, verification: Verification): void {
    if (!this.#cache.has(token)) this.#cachedLength += token.length;
    this.#cache.set(token, verification);
    for (const oldest of this.#cache.keys()) {
      if (this.#cachedLength <= cachedLengthMax) return;
      this.#cache.delete(oldest);
      this.#cachedLength -= oldest.length;
    }
  }
}

function claimsOf({ username, revision, exp, nbf }: JWTPayload): TokenClaims | undefined {
  if (typeof username !== 'string' || username === '') return undefined;
  if (!Number.isSafeInteger(revision) || Number(revision) < 0) return undefined;
  if (typeof exp !== 'number' || !Number.isFinite(exp)) return undefined;
  if (nbf !== undefined && !(typeof nbf === 'number' && nbf * 1000 <= Date.now())) return undefined;
  return { user: username, revision: Number(revision), expiresAtMs: exp * 1000 };
}

function keysOf({ signMethod, publicKey, privateKey }: JwtOptions): Keys {
  if (!keyTypes.has(signMethod)) {
    const methods = [...keyTypes.keys()].join(', ');
    throw new Error(`sign-method must be one of ${methods}; got "${signMethod}"`);
  }
  if (keyTypes.get(signMethod) === 'secret') {
    if (privateKey === undefined || privateKey === '') {
      throw new Error(
        `${signMethod} requires a secret; set priv-key= to the file that contains it`,
      );
    }
    const secret = createSecretKey(privateKey, 'utf8');
    return { signing: secret, verifying: secret };
  }
  const signing =
    privateKey === undefined
      ? undefined
      : keyOf('priv-key', () => createPrivateKey(privateKey), signMethod);
  const verifying =
    publicKey === undefined
      ? signing && createPublicKey(signing)
      : keyOf('pub-key', () => createPublicKey(publicKey), signMethod);
  if (verifying === undefined) {
    throw new Error(`${signMethod} requires pub-key= to verify tokens and priv-key= to issue them`);
  }
  if (signing !== undefined && !createPublicKey(signing).equals(verifying)) {
    throw new Error('pub-key does not match priv-key, so the member would reject its own tokens');
  }
  return { signing, verifying };
}

function keyOf(option: string, read: () => KeyObject, method: string): KeyObject {
  let key: KeyObject;
  try {
    key = read();
  } catch (error) {
    throw new Error(`${option} is not a valid PEM key: ${messageOf(error)}`);
  }
  const { namedCurve, modulusLength = rsaBitsMin } = key.asymmetricKeyDetails ?? {};
  const type = `${key.asymmetricKeyType}${namedCurve === undefined ? '' : ` (${namedCurve})`}`;
  if (type !== keyTypes.get(method))
    throw new Error(`${option} is a key of type ${type}, which ${method} does not support`);
  if (modulusLength < rsaBitsMin) {
    throw new Error(
      `${option} has only ${modulusLength} bits; replace it with a key of at least ${rsaBitsMin} bits`,
    );
  }
  return key;
}
