/** Tests that members of this version and of the latest release accept each other's JWTs. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { JwtTokens } from '../../server/src/io/jwt-tokens.ts';
import { releasedCheckout } from './checkout.ts';
import { noHistory } from './history.ts';

const pem = {
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
} as const;
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048, ...pem });
const secret = { publicKey: undefined, privateKey: 'sécret\n' };
const keysByMethod = {
  ...{ HS256: secret, HS384: secret, HS512: secret },
  ...{ RS256: rsa, RS384: rsa, RS512: rsa, PS256: rsa, PS384: rsa, PS512: rsa },
  ES256: generateKeyPairSync('ec', { namedCurve: 'P-256', ...pem }),
  ES384: generateKeyPairSync('ec', { namedCurve: 'P-384', ...pem }),
  ES512: generateKeyPairSync('ec', { namedCurve: 'P-521', ...pem }),
  EdDSA: generateKeyPairSync('ed25519', pem),
};

test('both versions accept the tokens of the other, for every sign-method', {
  skip: noHistory,
}, async () => {
  const released = await import(join(await releasedCheckout(), 'server/src/io/jwt-tokens.ts'));
  const claims = { user: 'ada: "ü"', revision: 7, expiresAtMs: 1_900_000_000_000 };
  for (const [signMethod, keys] of Object.entries(keysByMethod)) {
    const options = { signMethod, ...keys, ttlMs: 60_000 };
    const [ours, theirs] = [new JwtTokens(options), new released.JwtTokens(options)];
    assert.deepEqual(await ours.verify(await theirs.issue(claims)), { claims }, signMethod);
    assert.deepEqual(await theirs.verify(await ours.issue(claims)), { claims }, signMethod);
  }
});
