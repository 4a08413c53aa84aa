import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError, type RawConfig, resolveConfig, resolveGatewayConfig } from './config.ts';

const upstream = 'etcd-1:2379,etcd-2:2379';

function problemsOf(raw: RawConfig): readonly string[] {
  try {
    resolveGatewayConfig(raw);
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems;
  }
  return assert.fail('it was accepted');
}

test('a gateway requires only its upstream cluster', () => {
  assert.deepEqual(resolveGatewayConfig({ upstream }), {
    name: 'default',
    listen: '127.0.0.1:2379',
    advertise: '127.0.0.1:2379',
    alsoListen: [],
    metricsListen: [],
    metricsTls: [],
    allowOrigins: [],
    hostWhitelist: [],
    logLevel: 'info',
    warnings: [],
    upstream: ['http://etcd-1:2379', 'http://etcd-2:2379'],
    cacheBytes: 0,
    clientTls: undefined,
    upstreamTls: undefined,
  });
});

test('the cache of a gateway has a size in bytes or with a unit, and needs no TLS', () => {
  const { cacheBytes, upstreamTls } = resolveGatewayConfig({ upstream, cacheBytes: '64MiB' });
  assert.deepEqual([cacheBytes, upstreamTls], [64 * 1024 * 1024, undefined]);
  assert.match(problemsOf({ upstream, cacheBytes: 'much' }).join(), /^--cache-bytes must be/);
});

test('an upstream is a URL, host:port or DNS name, and counts once', () => {
  const given = ['https://a/', 'HTTPS://a:2379', 'b', '[::1]', 'http://[::1]:80'];
  assert.deepEqual(resolveGatewayConfig({ upstream: given }).upstream, [
    'https://a:2379',
    'http://b:2379',
    'http://[::1]:2379',
    'http://[::1]:80',
  ]);
});

test('an invalid upstream is refused with a valid example', () => {
  for (const [bad, expected] of [
    ['', /--upstream must list at least one etcd endpoint/],
    ['http://a:1;http://b:1', /--upstream is http:.*; separate endpoints with commas/],
    ['a:1 b:1', /--upstream is a:1 b:1; separate endpoints with commas/],
    ['unix://a:1', /--upstream is unix:\/\/a:1; a URL must be in the form/],
    ['https://a:1/v3', /which includes a path; use https:\/\/a:1/],
    ['user@a:1', /--upstream is user@a:1; use host:port or a URL, for example https/],
    ['::1', /is an IPv6 address and must be enclosed in brackets/],
    ['a:70000', /has a port number greater than 65535/],
    [7, /--upstream must be a list of URLs/],
  ] as const) {
    const [problem = '', ...more] = problemsOf({ upstream: bad });
    assert.match(problem, expected);
    assert.deepEqual(more, []);
  }
  assert.match(problemsOf({}).join(), /^a gateway requires --upstream$/);
});

test('the files for the upstream cluster select TLS, also without a scheme', () => {
  const files = { upstreamCertFile: 'c', upstreamKeyFile: 'k', upstreamTrustedCaFile: 'a' };
  const config = resolveGatewayConfig({ upstream, ...files });
  assert.deepEqual(config.upstream, ['https://etcd-1:2379', 'https://etcd-2:2379']);
  assert.deepEqual(config.upstreamTls, { certFile: 'c', keyFile: 'k', caFile: 'a' });
  const plain = problemsOf({ upstream: 'http://a:1', upstreamTrustedCaFile: 'a' });
  assert.match(plain.join(), /^http:\/\/a:1 in --upstream is a plaintext URL.*use https:\/\/a:1/);
  const half = problemsOf({ upstream, upstreamKeyFile: 'k' });
  assert.deepEqual(half, ['--upstream-key-file also requires --upstream-cert-file']);
});

test('member-only settings are rejected as flags, and ignored in environment variables and files', () => {
  const raw = { upstream, initialCluster: 'a=127.0.0.1:1', dataDir: '/data', quotaBytes: 'x' };
  const [problem = '', ...more] = problemsOf(raw);
  assert.match(problem, /^--data-dir, --initial-cluster, --quota-bytes cannot be combined with/);
  assert.deepEqual(more, []);
  const { warnings } = resolveGatewayConfig(raw, {
    // The data directory is a default of the container image.
    sourceOf: (key) => (key === 'dataDir' ? 'image' : 'variable'),
  });
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /^ignoring --initial-cluster, --quota-bytes because/);
});

test("all problems with a gateway's settings are reported together", () => {
  const problems = problemsOf({ upstream: '::1', dataDir: '/data', logLevel: 'loud' });
  assert.equal(problems.length, 3, problems.join('\n'));
});

test('a gateway cannot be its own upstream', () => {
  for (const own of [
    {},
    { listen: '0.0.0.0:2379' },
    { listen: 'h:1', alsoListen: '127.0.0.1:2379' },
  ]) {
    const problems = problemsOf({ ...own, upstream: 'http://127.0.0.1:2379' });
    assert.match(problems.join(), /the gateway's own listen address; choose another port/);
  }
  resolveGatewayConfig({ listen: '127.0.0.1:2479', upstream: '127.0.0.1:2379' });
});

test('a member has no upstream', () => {
  assert.throws(() => resolveConfig({ upstream }), /--upstream applies only to gateways/);
});
