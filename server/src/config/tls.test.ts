import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rawFromYaml } from '../../test/support/yaml-settings.ts';
import { ConfigError, type RawConfig, rawFromEnvironment, resolveConfig } from './config.ts';

function problemsOf(raw: RawConfig): readonly string[] {
  try {
    resolveConfig(raw);
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems;
  }
  return assert.fail('it was accepted');
}

const pair = { certFile: 's.pem', keyFile: 's-key.pem' };
const peer = { peerCertFile: 'p.pem', peerKeyFile: 'p-key.pem', peerTrustedCaFile: 'ca.pem' };

const both = { ...pair, ...peer, trustedCaFile: 'ca.pem' };

test('both ports are plaintext without certificates', () => {
  const config = resolveConfig({});
  assert.deepEqual([config.clientTls, config.peerTls], [undefined, undefined]);
});

test('each port has its own certificate files and allowed names, and both ports have the same TLS versions', () => {
  const config = resolveConfig({
    ...pair,
    ...peer,
    trustedCaFile: 'clients.pem',
    clientCertAuth: 'true',
    clientCertAllowedHostname: 'a.example, 10.0.0.1',
    peerCertAllowedCn: ['member'],
    peerCrlFile: 'crl.pem',
    tlsMinVersion: 'TLS1.3',
  });
  const versions = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3', ciphers: undefined };
  assert.deepEqual(config.clientTls, {
    ...pair,
    caFile: 'clients.pem',
    crlFile: undefined,
    ...versions,
    allowedNames: { kind: 'hostname', names: ['a.example', '10.0.0.1'] },
  });
  assert.deepEqual(config.peerTls, {
    certFile: 'p.pem',
    keyFile: 'p-key.pem',
    caFile: 'ca.pem',
    crlFile: 'crl.pem',
    ...versions,
    allowedNames: { kind: 'cn', names: ['member'] },
  });
});

test('the variables for TLS have the names of the flags', () => {
  const raw = rawFromEnvironment({ LOCKSTEP_CERT_FILE: 'c', LOCKSTEP_PEER_TRUSTED_CA_FILE: 'p' });
  assert.deepEqual(raw, { certFile: 'c', peerTrustedCaFile: 'p' });
});

for (const [raw, problem] of [
  [{ certFile: 'c' }, /^--cert-file also requires --key-file$/],
  [{ keyFile: 'k' }, /^--key-file also requires --cert-file$/],
  [
    { trustedCaFile: 'ca' },
    /^--trusted-ca-file enables TLS, which requires --cert-file and --key-file$/,
  ],
  [{ clientCertAuth: true }, /^--client-cert-auth enables TLS/],
  [{ ...pair, clientCertAuth: true }, /^--client-cert-auth requires --trusted-ca-file/],
  [{ ...pair, clientCertAllowedCn: 'a' }, /^--client-cert-allowed-cn requires --trusted-ca-file/],
  [{ ...pair, clientCrlFile: 'a' }, /^--client-crl-file requires --trusted-ca-file/],
  [
    { ...peer, peerCertAllowedCn: 'a', peerCertAllowedHostname: 'b' },
    /^--peer-cert-allowed-cn and --peer-cert-allowed-hostname are mutually exclusive/,
  ],
  [{ peerCertFile: 'c', peerKeyFile: 'k' }, /^--peer-cert-file requires --peer-trusted-ca-file/],
  [{ ...pair, tlsMinVersion: 'TLS1.1' }, /^--tls-min-version must be TLS1\.2 or TLS1\.3/],
  [
    { ...pair, tlsMinVersion: 'TLS1.3', tlsMaxVersion: 'TLS1.2' },
    /must not be higher than --tls-max-version \(TLS1\.2\)$/,
  ],
  [{ ...pair, clientCertAuth: 'maybe' }, /^--client-cert-auth must be true or false/],
  [
    { ...pair, cipherSuites: 'TLS_RSA_WITH_RC4_128_SHA' },
    /^--cipher-suites includes "TLS_RSA_WITH_RC4/,
  ],
] as const) {
  test(`${JSON.stringify(raw)} is refused and explained`, () => {
    const [first = '', ...more] = problemsOf(raw);
    assert.match(first, problem);
    assert.deepEqual(more, []);
  });
}

test("an authority verifies certificates, also if templates contain etcd's default for the verification", () => {
  const config = resolveConfig({ ...both, clientCertAuth: 'False', peerClientCertAuth: '0' });
  assert.deepEqual([config.clientTls?.caFile, config.peerTls?.caFile], ['ca.pem', 'ca.pem']);
  const [client = '', member = '', ...more] = config.warnings;
  assert.match(client, /^--client-cert-auth is false, but client certificates are still required/);
  assert.match(member, /^--peer-client-cert-auth is false, but members always verify each other/);
  assert.deepEqual(more, []);
});

test('cipher suites have the names of Go, and a list without TLS 1.3 does not restrict it', () => {
  const ciphersOf = (cipherSuites: unknown) =>
    resolveConfig({ ...pair, cipherSuites }).clientTls?.ciphers;
  const [older, newer] = ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384'];
  const all13 = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256';
  assert.equal(ciphersOf(older), `${all13}:ECDHE-RSA-AES128-GCM-SHA256`);
  assert.equal(ciphersOf([newer, older]), `${newer}:ECDHE-RSA-AES128-GCM-SHA256`);
  assert.equal(ciphersOf(''), undefined);
});

test('an empty list of allowed names is refused, because it would allow every certificate', async () => {
  const lists = [
    'peerCertAllowedCn',
    'peerCertAllowedHostname',
    'clientCertAllowedCn',
    'clientCertAllowedHostname',
  ];
  for (const key of lists) {
    // Causes of an empty list: "$CN" with an unset CN, only commas, a YAML key without a value.
    for (const empty of ['', ' , ', [], null]) {
      assert.throws(() => resolveConfig({ ...both, [key]: empty }), ConfigError, `${key} ${empty}`);
    }
  }
  assert.match(
    problemsOf({ ...both, peerCertAllowedCn: '' }).join(),
    /^--peer-cert-allowed-cn must list at least one name; otherwise any certificate signed by the CA/,
  );
  const blank = await rawFromYaml('peer-cert-allowed-cn:\n', 'member.yaml');
  assert.throws(() => resolveConfig({ ...both, ...blank }), /--peer-cert-allowed-cn/);
});

test('a member with TLS for clients warns if other hosts reach its peer port without TLS', () => {
  const open = { ...pair, listen: '10.0.0.1:2379', peerListen: '10.0.0.1:2380' };
  assert.match(
    resolveConfig(open).warnings.join(),
    /the peer port 10.0.0.1:2380 can act as a member/,
  );
  for (const safe of [peer, { peerListen: '127.0.0.1:2380' }]) {
    assert.deepEqual(resolveConfig({ ...open, ...safe }).warnings, []);
  }
});
