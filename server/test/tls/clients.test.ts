import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, get } from 'node:https';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { type TestContext, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Client } from '@lockstep/client';
import { startMember } from '@lockstep/server';
import {
  inDays,
  type Kept,
  openIdentity,
  TestAuthority,
} from '../../../test/support/certificates.ts';
import { type OpenApis, openApis } from '../../../test/support/members/apis.ts';
import { failedAttempt } from '../../../test/support/members/clients.ts';
import { setProxyVariables, startProxy } from '../../../test/support/network/proxy.ts';
import { RangeRequestSchema, RangeResponseSchema } from '../../src/etcd/gen/rpc_pb.ts';
import type { TlsIdentityOptions } from '../../src/io/tls/tls-identity.ts';
import { handshake, https, https2, plaintext } from '../support/tls-calls.ts';

interface Scene extends OpenApis {
  readonly authority: TestAuthority;
  readonly server: Kept;
  readonly refused: string[];
  readonly port: number;
  readonly reloaded: string[];
  readonly warned: string[];
}

/** Opens APIs with TLS. Client certificates are required unless `options` is 'anyone'. */
async function secureApis(
  t: TestContext,
  options: Partial<TlsIdentityOptions> | 'anyone' = {},
  limits: { firstRequestMs?: number; handshakesMax?: number } = {},
): Promise<Scene> {
  const authority = new TestAuthority(t);
  const server = authority.issue('server', { usages: ['server'] });
  const asking = options === 'anyone' ? {} : { caFile: authority.caFile, ...options };
  const { identity, reloaded, warned } = await openIdentity(server, asking);
  const refused: string[] = [];
  const tls = { source: identity, refused: (reason: string) => refused.push(reason) };
  const open = await openApis(t, { tls, limits });
  return { ...open, authority, server, refused, reloaded, warned, port: open.apis.port };
}

function clientOf({ authority }: Scene, name = 'client', options = {}) {
  const { cert, key } = authority.issue(name, { usages: ['client'], hosts: [], ...options });
  return { ca: authority.ca, cert, key };
}

async function failure(promise: Promise<unknown>): Promise<string> {
  try {
    await promise;
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    return `${code} ${message}`;
  }
  return assert.fail('the client was accepted');
}

const grpc = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };

function framed(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

test('one port serves HTTP/1.1, HTTP/2, WebSocket and gRPC over TLS', async (t) => {
  const scene = await secureApis(t);
  const { port } = scene;
  const tls = clientOf(scene);
  await using client = new Client({ endpoints: `127.0.0.1:${port}`, tls });
  await client.put('a', '1');
  assert.deepEqual(await https(port, '/v1/kv/a', tls), { status: 200, text: '1' });
  const plain = await https2(port, { ':path': '/v1/kv/a' }, tls);
  assert.deepEqual([plain.status, plain.text], [200, '1']);
  const request = create(RangeRequestSchema, { key: Buffer.from('a') });
  const called = await https2(
    port,
    { ...grpc, ':path': '/etcdserverpb.KV/Range' },
    tls,
    framed(toBinary(RangeRequestSchema, request)),
  );
  assert.equal(called.trailers['grpc-status'], '0');
  const answer = fromBinary(RangeResponseSchema, called.bytes.subarray(5));
  assert.equal(Buffer.from(answer.kvs[0]?.value ?? '').toString(), '1');
});

test('without a CA for clients, no client certificate is requested', async (t) => {
  const { port, authority } = await secureApis(t, 'anyone');
  assert.equal((await https(port, '/version', { ca: authority.ca })).status, 200);
});

test('the first bytes select the protocol when ALPN negotiated none', async (t) => {
  const { port, authority } = await secureApis(t, 'anyone');
  const socket = await handshake(port, { ca: authority.ca });
  assert.equal(socket.alpnProtocol, false);
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const [first] = await once(socket, 'data');
  assert.equal(first[3], 4, 'a SETTINGS frame');
  socket.destroy();
});

test('every API refuses a client without a certificate', async (t) => {
  const scene = await secureApis(t);
  const { port, authority, refused } = scene;
  const tls = { ca: authority.ca };
  assert.match(await failure(https(port, '/version', tls)), /CERTIFICATE_REQUIRED|ECONNRESET/);
  await failure(https2(port, { ':path': '/version' }, tls));
  const client = new Client({ endpoints: `127.0.0.1:${port}`, tls, callTimeoutMs: 500 });
  await failedAttempt(client);
  assert.match(await failure(client.get('a')), /the server requires a client certificate/);
  await client.close();
  assert.ok(refused.length >= 3);
  for (const reason of refused)
    assert.match(reason, /127\.0\.0\.1: it did not present a certificate/);
});

for (const [what, made, reason] of [
  ['an expired certificate', { validFrom: inDays(-9), validTo: inDays(-1) }, /has expired/],
  ['a certificate that is not valid yet', { validFrom: inDays(1) }, /not valid yet/],
  ['a server certificate', { usages: ['server'] as const }, /wrong extended key usage/],
] as const) {
  test(`a client with ${what} is refused`, async (t) => {
    const scene = await secureApis(t);
    await failure(https(scene.port, '/version', clientOf(scene, 'bad', made)));
    assert.match(scene.refused.join(), reason);
  });
}

test('a client certificate from another CA is refused', async (t) => {
  const scene = await secureApis(t);
  const untrusted = new TestAuthority(t).issue('stranger', { usages: ['client'] });
  const tls = { ca: scene.authority.ca, cert: untrusted.cert, key: untrusted.key };
  await failure(https(scene.port, '/version', tls));
  assert.match(scene.refused.join(), /not signed by a trusted CA/);
});

test('an intermediate CA can be the only trusted one', async (t) => {
  const issuing = new TestAuthority(t, new TestAuthority(t));
  const { identity } = await openIdentity(issuing.issue('server'), { caFile: issuing.caFile });
  const { apis } = await openApis(t, { tls: { source: identity } });
  const { cert, key } = issuing.issue('client');
  const client = new Client({ endpoints: apis.address, tls: { ca: issuing.ca, cert, key } });
  t.after(() => client.close());
  await client.put('a', '1');
  const untrusted = new TestAuthority(t).issue('stranger');
  const options = { ca: issuing.ca, allowPartialTrustChain: true };
  await failure(https(apis.port, '/version', { ...options, ...untrusted }));
});

test('a revoked client certificate is refused in the next handshake', async (t) => {
  const authority = new TestAuthority(t);
  const server = authority.issue('server', { usages: ['server'] });
  const [kept, lost] = ['kept', 'lost'].map((name) => authority.issue(name));
  assert.ok(kept && lost);
  const crlFile = authority.revoke();
  const asking = { caFile: authority.caFile, crlFile };
  const { identity } = await openIdentity(server, asking);
  const refused: string[] = [];
  const tls = { source: identity, refused: (reason: string) => refused.push(reason) };
  const { apis } = await openApis(t, { tls });
  const ask = ({ cert, key }: Kept) =>
    https(apis.port, '/version', { ca: authority.ca, cert, key });
  assert.equal((await ask(lost)).status, 200);
  authority.revoke(lost);
  await failure(ask(lost));
  assert.match(refused.join(), /its certificate has been revoked/);
  assert.equal((await ask(kept)).status, 200);
});

test('a member closes the open connections of a revoked client, and no others', {
  timeout: 30_000,
}, async (t) => {
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('server', { usages: ['server'] });
  const [kept, lost] = ['kept', 'lost'].map((name) => authority.issue(name));
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-tls-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  await using member = await startMember({
    dataDir,
    walSegmentBytes: 1024 * 1024,
    listen: '127.0.0.1:0',
    peerListen: '127.0.0.1:0',
    certFile,
    keyFile,
    trustedCaFile: authority.caFile,
    clientCrlFile: authority.revoke(),
  });
  const watchAs = async ({ cert, key }: Kept) => {
    const url = `https://${member.clientAddress}/v1/watch?key=a`;
    const [response] = await once(get(url, { ca: authority.ca, cert, key }), 'response');
    t.after(() => response.destroy());
    return response.resume().on('error', () => {});
  };
  const [ofKept, ofLost] = [await watchAs(kept), await watchAs(lost)];
  authority.revoke(lost);
  await assert.rejects(finished(ofLost), { code: 'ECONNRESET' });
  const tls = { ca: authority.ca, cert: kept.cert, key: kept.key };
  await using client = new Client({ endpoints: member.clientAddress, tls });
  await client.put('a', '1');
  assert.equal(ofKept.destroyed, false);
});

for (const broken of ['certFile', 'keyFile', 'caFile']) {
  test(`a revocation applies while the ${broken} is invalid`, async (t) => {
    const authority = new TestAuthority(t);
    const [server, kept, lost] = ['server', 'kept', 'lost'].map((name) => authority.issue(name));
    const { ca, caFile } = authority;
    const { identity } = await openIdentity(server, { caFile, crlFile: authority.revoke() });
    const { apis } = await openApis(t, { tls: { source: identity, refused: () => {} } });
    const ask = ({ cert, key }: Kept) => https(apis.port, '/version', { ca, cert, key });
    authority.revoke(lost);
    writeFileSync({ ...server, caFile }[broken], 'half a file');
    await failure(ask(lost));
    assert.equal((await ask(kept)).status, 200);
  });
}

test('revoking an intermediate CA closes a connection that offered an earlier session', {
  timeout: 30_000,
}, async (t) => {
  const root = new TestAuthority(t);
  const issuing = new TestAuthority(t, root);
  const { cert, key } = issuing.issue('lost');
  const files = { caFile: root.caFile, crlFile: root.revoke() };
  const { identity, reloaded } = await openIdentity(root.issue('server'), files);
  const { apis } = await openApis(t, { tls: { source: identity, refused: () => {} } });
  const agent = new Agent({ ca: root.ca, cert: cert + issuing.ca, key });
  t.after(() => agent.destroy());
  for (let count = 0; count < 2; count++) {
    const url = `https://127.0.0.1:${apis.port}/v1/watch?key=a`;
    const [response] = await once(get(url, { agent }), 'response');
    response.resume().on('error', () => {});
  }
  root.revoke(issuing.authority);
  await identity.check();
  assert.match(reloaded.join(), /closed 2 connection\(s\)/);
});

test('as in etcd, a revocation list needs no list of other CAs and may be outdated', async (t) => {
  const root = new TestAuthority(t);
  const issuing = new TestAuthority(t, root);
  const [kept, lost] = ['kept', 'lost'].map((name) => issuing.issue(name));
  assert.ok(kept && lost);
  const open = async (crlFile: string) => {
    const { identity, warned } = await openIdentity(root.issue('server'), {
      caFile: root.caFile,
      crlFile,
    });
    const refused: string[] = [];
    const tls = { source: identity, refused: (reason: string) => refused.push(reason) };
    const { apis } = await openApis(t, { tls });
    const ask = ({ cert, key }: Kept) =>
      https(apis.port, '/version', { ca: root.ca, cert: cert + issuing.ca, key });
    return { ask, refused, warned };
  };
  const outdated = await open(issuing.revokeUntil(inDays(-1), lost));
  assert.match(outdated.warned.join(), /the revocation list in .*crl\.pem expired on/);
  assert.equal((await outdated.ask(kept)).status, 200);
  await failure(outdated.ask(lost));
  assert.match(outdated.refused.join(), /its certificate has been revoked/);
  // A serial number is unique only for its issuer.
  const sameSerial = await open(root.revoke(lost));
  assert.equal((await sameSerial.ask(lost)).status, 200);
  // A revoked CA revokes the certificates that it has signed.
  const ofRoot = await open(root.revoke(issuing.authority));
  await failure(ofRoot.ask(kept));
  assert.match(ofRoot.refused.join(), /its certificate has been revoked/);
});

test('a client without an allowed cipher suite is refused', async (t) => {
  const ciphers = 'TLS_AES_256_GCM_SHA384:ECDHE-ECDSA-AES256-GCM-SHA384';
  const { port, authority } = await secureApis(t, { ciphers, caFile: undefined });
  const { ca } = authority;
  for (const suite of ciphers.split(':')) {
    (await handshake(port, { ca, ciphers: suite })).destroy();
  }
  for (const suite of ['TLS_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256']) {
    const tls12 = suite.startsWith('TLS') ? {} : ({ maxVersion: 'TLSv1.2' } as const);
    assert.match(await failure(handshake(port, { ca, ciphers: suite, ...tls12 })), /handshake/i);
  }
});

test('only client certificates with an allowed name are accepted', async (t) => {
  const cn = await secureApis(t, { allowedNames: { kind: 'cn', names: ['alice', 'bob'] } });
  assert.equal((await https(cn.port, '/version', clientOf(cn, 'bob'))).status, 200);
  await failure(https(cn.port, '/version', clientOf(cn, 'mallory')));
  assert.match(
    cn.refused.join(),
    /its certificate is for "mallory", but only alice, bob may connect/,
  );
  const names = ['10.1.2.3', 'a.b.example'];
  const host = await secureApis(t, { allowedNames: { kind: 'hostname', names } });
  for (const hosts of [['10.1.2.3'], ['*.b.example']]) {
    assert.equal((await https(host.port, '/version', clientOf(host, 'x', { hosts }))).status, 200);
  }
  // The common name is not used as a host name.
  await failure(https(host.port, '/version', clientOf(host, 'a.b.example', { hosts: ['b.test'] })));
  assert.match(host.refused.join(), /is for DNS:b\.test, but only 10\.1\.2\.3, a\.b\.example/);
});

test('the client refuses a member with an unknown CA, an expired certificate or another name', async (t) => {
  const scene = await secureApis(t, 'anyone');
  const said = async (endpoints: string, tls = {}): Promise<string> => {
    const client = new Client({ endpoints, tls, callTimeoutMs: 300 });
    await failedAttempt(client);
    const reason = await failure(client.get('a'));
    await client.close();
    return reason;
  };
  const at = `127.0.0.1:${scene.port}`;
  assert.match(await said(at), /not signed by a trusted CA/);
  const { ca } = scene.authority;
  assert.match(
    await said(at, { ca, serverName: 'other' }),
    /is not valid for other; it covers .*localhost/,
  );
  scene.authority.issue('server', { hosts: ['a.example'] });
  assert.match(await said(at, { ca }), /not valid for 127\.0\.0\.1; it covers DNS:a\.example/);
  scene.authority.issue('server', { validFrom: inDays(-9), validTo: inDays(-1) });
  // The member took the certificate while it was valid.
  const then = inDays(-2).getTime();
  const earlier = t.mock.method(Date, 'now', () => then);
  await said(at, { ca });
  earlier.mock.restore();
  assert.match(await said(at, { ca }), /the server certificate has expired/);
});

test('TLS 1.1 is refused, and TLS 1.2 if the minimum is 1.3', async (t) => {
  const { port, authority, refused } = await secureApis(t, 'anyone');
  const old = { ca: authority.ca, ciphers: 'DEFAULT@SECLEVEL=0' };
  const tls11 = { ...old, minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1' } as const;
  assert.match(await failure(handshake(port, tls11)), /PROTOCOL_VERSION|protocol version/i);
  assert.match(refused.join(), /a TLS version that this member does not allow/);
  (await handshake(port, { ...old, maxVersion: 'TLSv1.2' })).destroy();
  const strict = await secureApis(t, { minVersion: 'TLSv1.3', caFile: undefined });
  const tls12 = { ca: strict.authority.ca, maxVersion: 'TLSv1.2' } as const;
  assert.match(await failure(handshake(strict.port, tls12)), /PROTOCOL_VERSION|protocol version/i);
});

test('a plaintext request to a TLS port gets an HTTP error that explains the problem', async (t) => {
  const { port, refused, url } = await secureApis(t);
  for (const hello of ['GET / HTTP/1.1\r\nhost: a\r\n\r\n', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n']) {
    const answer = await plaintext(port, hello);
    assert.match(answer, /^HTTP\/1\.1 400 .*this port requires TLS; use https:\/\//s);
  }
  assert.equal(await plaintext(port, Buffer.from([0, 1, 2, 3])), '');
  assert.deepEqual(
    new Set(refused),
    new Set(['rejected a client connection from 127.0.0.1: it does not use TLS']),
  );
  const client = new Client({ endpoints: url, callTimeoutMs: 300 });
  await failedAttempt(client);
  assert.match(
    await failure(client.get('a')),
    /the member rejected the connection: this port requires TLS; use https/,
  );
  await client.close();
});

test('a TLS client connects through the proxy in HTTPS_PROXY', async (t) => {
  const { port, authority } = await secureApis(t, 'anyone');
  const proxy = await startProxy(t, port);
  setProxyVariables(t, { HTTPS_PROXY: proxy.url });
  const tls = { ca: authority.ca, serverName: 'localhost' };
  for (const endpoints of ['https://store.invalid', 'https://203.0.113.8:2379']) {
    await using client = new Client({ endpoints, tls, learnEndpoints: false });
    await client.put('a', '1');
  }
  assert.deepEqual(proxy.targets, ['store.invalid:443', '203.0.113.8:2379']);
});

test('a TLS client reports that a port does not use TLS', async (t) => {
  const { apis } = await openApis(t);
  const client = new Client({ endpoints: `https://${apis.address}`, callTimeoutMs: 300 });
  await failedAttempt(client);
  assert.match(await failure(client.get('a')), /the server does not use TLS: connect with http/);
  await client.close();
});

test('an idle or incomplete TLS handshake times out', async (t) => {
  const { port } = await secureApis(t, {}, { firstRequestMs: 150 });
  const silent = connectTcp(port, '127.0.0.1');
  const half = connectTcp(port, '127.0.0.1');
  half.write(Buffer.from([22, 3, 1, 2, 0, 1, 0, 1]));
  await Promise.all([silent, half].map((socket) => once(socket.resume(), 'close')));
});

test('stop() closes connections that are in a TLS handshake', async (t) => {
  const { port, apis } = await secureApis(t, {}, { firstRequestMs: 60_000 });
  const socket = connectTcp(port, '127.0.0.1');
  socket.on('error', () => {});
  await once(socket, 'connect');
  const closed = once(socket.resume(), 'close');
  await apis.stop();
  await closed;
});

test('a replaced certificate file is used for new handshakes, and open connections are not closed', async (t) => {
  const scene = await secureApis(t);
  const { port, authority, reloaded } = scene;
  const tls = clientOf(scene);
  const subject = (socket: TLSSocket) => socket.getPeerCertificate().subject.CN;
  const before = await handshake(port, tls);
  assert.equal(subject(before), 'server');
  const renewed = authority.issue('renewed');
  authority.file('server.pem', renewed.cert);
  authority.file('server-key.pem', renewed.key);
  const after = await handshake(port, tls);
  assert.equal(subject(after), 'renewed');
  assert.match(reloaded.join(), /reloaded the certificate .* for new connections/);
  before.write('GET /version HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n');
  assert.match(String((await once(before, 'data'))[0]), /^HTTP\/1\.1 200/);
  for (const socket of [before, after]) socket.destroy();
});

test('after invalid certificate files are reported once, the old certificate remains in use', async (t) => {
  const scene = await secureApis(t);
  const { port, authority, warned } = scene;
  const tls = clientOf(scene);
  // The certificate file is replaced before the key file.
  const renewed = authority.issue('renewed');
  authority.file('server.pem', renewed.cert);
  for (let count = 0; count < 3; count++) (await handshake(port, tls)).destroy();
  assert.equal(warned.length, 1);
  assert.match(warned[0] ?? '', /keeping the previous certificate.*does not match the certificate/);
  authority.file('server-key.pem', renewed.key);
  const socket = await handshake(port, tls);
  assert.equal(socket.getPeerCertificate().subject.CN, 'renewed');
  socket.destroy();
});

test('a certificate that is not valid now does not replace a valid one', async (t) => {
  const scene = await secureApis(t);
  for (const [from, to] of [
    [-9, -1],
    [1, 9],
  ] as const) {
    scene.authority.issue('server', { validFrom: inDays(from), validTo: inDays(to) });
    for (const _ of [1, 2]) (await handshake(scene.port, clientOf(scene))).destroy();
  }
  assert.deepEqual(
    scene.warned.map(
      (text) =>
        /^keeping the previous certificate .* (expired on|is not valid before)/.exec(text)?.[1],
    ),
    ['expired on', 'is not valid before'],
  );
  // The other files still apply.
  const other = new TestAuthority(t);
  writeFileSync(scene.authority.caFile, other.ca);
  const { cert, key } = other.issue('client');
  const client = new Client({
    endpoints: `127.0.0.1:${scene.port}`,
    tls: { ca: scene.authority.ca, cert, key },
  });
  t.after(() => client.close());
  assert.equal(await client.get('a'), undefined);
});

test('an empty file of trusted authorities is refused, and does not stand for the default ones', async (t) => {
  const scene = await secureApis(t);
  writeFileSync(scene.authority.caFile, '');
  (await handshake(scene.port, clientOf(scene))).destroy();
  assert.match(
    scene.warned.join(),
    /keeping the previous certificate.*does not contain a certificate/,
  );
  await assert.rejects(
    openIdentity(scene.server, { caFile: scene.authority.caFile }),
    /does not contain a certificate/,
  );
});
