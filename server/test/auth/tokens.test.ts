import assert from 'node:assert/strict';
import { createHmac, generateKeyPairSync } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { SystemCredentials } from '../../src/io/passwords-and-tokens.ts';
import { SimpleTokens } from '../../src/io/simple-tokens.ts';
import type { AsyncTokens } from '../../src/io-interfaces.ts';

const claims = { user: 'ada: "ü"', revision: 7, expiresAtMs: 1_900_000_000_000 };

/** Returns each token that differs from `token` in exactly one character. */
function forged(token: string): string[] {
  return Array.from({ length: token.length }, (_, at) => {
    const other = token[at] === 'A' ? 'B' : 'A';
    return token.slice(0, at) + other + token.slice(at + 1);
  });
}

describe('a simple token', () => {
  const tokens = new SimpleTokens(1_000);

  test('is accepted by each member with the same secret', () => {
    assert.deepEqual(new SimpleTokens(1).read(tokens.issue(claims, 's'), 's'), claims);
  });

  test('is refused by a member with another secret or no secret, and when the token was modified', () => {
    const token = tokens.issue(claims, 's');
    assert.equal(tokens.read(token, 't'), undefined);
    assert.equal(tokens.read(tokens.issue(claims, ''), ''), undefined);
    for (const bad of ['', '.', '..', token.split('.')[0] ?? '', `${token}.`, `${token}.x`]) {
      assert.equal(tokens.read(bad, 's'), undefined, bad);
    }
    // The last base64 character has unused bits, so that changing it may have no effect.
    for (const bad of forged(token).slice(0, -1)) assert.equal(tokens.read(bad, 's'), undefined);
  });
});

describe('a JWT', () => {
  let folder = '';
  const keys = {
    RS256: generateKeyPairSync('rsa', { modulusLength: 2048 }),
    ES256: generateKeyPairSync('ec', { namedCurve: 'prime256v1' }),
    other: generateKeyPairSync('ec', { namedCurve: 'prime256v1' }),
    ES384: generateKeyPairSync('ec', { namedCurve: 'secp384r1' }),
    short: generateKeyPairSync('rsa', { modulusLength: 1024 }),
    EdDSA: generateKeyPairSync('ed25519'),
  };
  const kinds = [
    ['RS256', 'RS256'],
    ['RS512', 'RS256'],
    ['PS256', 'RS256'],
    ['ES256', 'ES256'],
    ['ES384', 'ES384'],
    ['EdDSA', 'EdDSA'],
  ] as const;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'lockstep-jwt-'));
    for (const [name, { publicKey, privateKey }] of Object.entries(keys)) {
      const pem = (key: typeof publicKey) =>
        key.export({ format: 'pem', type: key.type === 'public' ? 'spki' : 'pkcs8' });
      await writeFile(join(folder, `${name}.pub`), pem(publicKey));
      await writeFile(join(folder, `${name}.key`), pem(privateKey));
    }
    await writeFile(join(folder, 'hmac'), 'a secret of the operator');
  });
  after(() => rm(folder, { recursive: true }));

  const open = async (authToken: string) =>
    (await SystemCredentials.open({ authToken, simpleTtlMs: 1 })).tokens as AsyncTokens;
  const claimsIn = async (tokens: AsyncTokens, token: string) =>
    (await tokens.verify(token)).claims;
  const spec = (method: string, pair: string) =>
    `jwt,sign-method=${method},pub-key=${folder}/${pair}.pub,priv-key=${folder}/${pair}.key,ttl=10m`;

  for (const [method, pair] of kinds) {
    test(`of ${method} is verified with the public key, and refused when the token was modified`, async () => {
      const maker = await open(spec(method, pair));
      assert.equal(maker.ttlMs, 600_000);
      const token = await maker.issue(claims);
      assert.ok(token !== undefined);
      const reader = await open(`jwt,sign-method=${method},pub-key=${folder}/${pair}.pub`);
      assert.deepEqual(await claimsIn(reader, token), claims);
      assert.equal(await reader.issue(claims), undefined);
      for (const bad of forged(token).slice(0, 120)) {
        assert.equal(await claimsIn(reader, bad), undefined);
      }
      const [header, payload] = token.split('.');
      assert.equal(await claimsIn(reader, `${header}.${payload}.`), undefined);
    });
  }

  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
  const signed = (header: object, payload: object, secret: string) => {
    const said = `${part(header)}.${part(payload)}`;
    return `${said}.${createHmac('sha256', secret).update(said).digest('base64url')}`;
  };

  test("signed by another program with the HMAC secret is accepted with etcd's claims", async () => {
    const reader = await open(`jwt,sign-method=HS256,priv-key=${folder}/hmac`);
    const secret = 'a secret of the operator';
    const header = { alg: 'HS256', typ: 'JWT' };
    const payload = { username: 'ada', revision: 3, exp: 1_900_000_000 };
    assert.deepEqual(await claimsIn(reader, signed(header, payload, secret)), {
      user: 'ada',
      revision: 3,
      expiresAtMs: 1_900_000_000_000,
    });
    for (const bad of [
      signed(header, payload, 'another secret'),
      signed({ ...header, crit: ['audit'], audit: true }, payload, secret),
      signed({ alg: 'none' }, payload, secret),
      signed({ alg: 'HS512' }, payload, secret),
      signed(header, { ...payload, exp: undefined }, secret),
      signed(header, { ...payload, revision: '3' }, secret),
      signed(header, { ...payload, username: '' }, secret),
      signed(header, { ...payload, nbf: 1_900_000_000 }, secret),
    ]) {
      assert.equal(await claimsIn(reader, bad), undefined);
    }
  });

  test('is remembered once it is valid, even if it has expired, within a limit', async () => {
    const tokens = await open(`jwt,sign-method=HS256,priv-key=${folder}/hmac`);
    const expired = { ...claims, expiresAtMs: 1_000 };
    const token = await tokens.issue(expired);
    const isRemembered = async (one: string) => {
      const verification = tokens.verify(one);
      await verification;
      return !(verification instanceof Promise);
    };
    assert.deepEqual([await isRemembered(token), await isRemembered('a.b.c')], [false, false]);
    assert.deepEqual([await isRemembered(token), await isRemembered('a.b.c')], [true, false]);
    assert.deepEqual(tokens.verify(token), { claims: expired });
    for (let revision = 0; revision < 4; revision++) {
      await tokens.verify(await tokens.issue({ ...claims, user: 'x'.repeat(1_000_000), revision }));
    }
    assert.equal(await isRemembered(token), false);
  });

  test('with the public key as an HMAC secret is refused', async () => {
    const reader = await open(spec('RS256', 'RS256'));
    const pem = String(keys.RS256.publicKey.export({ format: 'pem', type: 'spki' }));
    const payload = { username: 'root', revision: 3, exp: 1_900_000_000 };
    assert.equal(await claimsIn(reader, signed({ alg: 'HS256' }, payload, pem)), undefined);
  });

  test('an invalid token setting is refused with a valid alternative', async () => {
    for (const [bad, message] of [
      ['oauth', /must be simple, or jwt/],
      ['simple,ttl=5m', /simple tokens take no options/],
      ['jwt', /requires sign-method=/],
      ['jwt,sign-method=none', /one of HS256, /],
      ['jwt,sign-method=HS256', /set priv-key= to the file that contains it/],
      ['jwt,sign-method=RS256', /requires pub-key=/],
      [`jwt,sign-method=RS256,priv-key=${folder}/none`, /cannot read the priv-key file: ENOENT/],
      [`jwt,sign-method=RS256,priv-key=${folder}/hmac`, /priv-key is not a valid PEM key/],
      [`jwt,sign-method=RS256,pub-key=${folder}/EdDSA.pub`, /type ed25519, which RS256 does not/],
      [`jwt,sign-method=ES256,pub-key=${folder}/ES384.pub`, /ec \(secp384r1\), which ES256/],
      [`${spec('RS256', 'RS256')}x`, /ttl must be a duration of at least one second/],
      [spec('ES256', 'ES256').replace('ES256.pub', 'other.pub'), /does not match priv-key/],
      [
        spec('RS256', 'short'),
        /priv-key has only 1024 bits; replace it with a key of at least 2048/,
      ],
      ['jwt,sing-method=RS256', /jwt accepts the options sign-method=, pub-key=/],
    ] as const) {
      await assert.rejects(open(bad), message, bad);
    }
  });
});

test('passwords are hashed with bcrypt at cost 10 in a worker thread', async () => {
  const credentials = await SystemCredentials.open({ authToken: 'simple', simpleTtlMs: 1 });
  const hash = await credentials.hash('pässword');
  assert.match(hash, /^\$2[aby]\$10\$.{53}$/);
  const outcomes = await Promise.all([
    credentials.matches('pässword', hash),
    credentials.matches('password', hash),
    // "$2a" is the prefix of Go's bcrypt library, which etcd uses.
    credentials.matches('pässword', hash.replace(/^\$2b/, '$2a')),
    credentials.matches('x', 'no hash'),
  ]);
  assert.deepEqual(outcomes, [true, false, true, false]);
  const unfinished = credentials.matches('pässword', hash);
  await Promise.all([assert.rejects(unfinished, /shutting down/), credentials.close()]);
});
