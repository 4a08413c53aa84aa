import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Client, Members } from '@lockstep/client';
import { type RunningMember, startMember } from '@lockstep/server';
import {
  inDays,
  type Kept,
  openIdentity,
  TestAuthority,
} from '../../../test/support/certificates.ts';
import { freePorts } from '../../../test/support/network/ports.ts';
import { MemberListRequestSchema, MemberListResponseSchema } from '../../src/etcd/gen/rpc_pb.ts';
import { TcpPeerNetwork, type TcpPeerNetworkOptions } from '../../src/io/tcp-peer-network.ts';
import type { TlsIdentityOptions } from '../../src/io/tls/tls-identity.ts';
import type { PeerLinkHandler } from '../../src/io-interfaces.ts';
import { https2 } from '../support/tls-calls.ts';

interface Ends {
  readonly port: number;
  readonly refused: string[];
  readonly frames: Uint8Array[];
  /** Resolves with the first received frame, or the reason why the link was closed. */
  dial(options: TcpPeerNetworkOptions, name?: string): Promise<Uint8Array | string>;
}

async function listening(t: TestContext, options: TcpPeerNetworkOptions): Promise<Ends> {
  const refused: string[] = [];
  const frames: Uint8Array[] = [];
  const server = new TcpPeerNetwork({ ...options, refused: (sentence) => refused.push(sentence) });
  t.after(() => server.close());
  server.accept((link) => ({
    ...quiet,
    frame: (frame) => {
      frames.push(frame);
      link.send(frame);
    },
  }));
  const { port } = await server.listen('127.0.0.1', 0);
  const dial = (dialing: TcpPeerNetworkOptions, name?: string): Promise<Uint8Array | string> => {
    const network = new TcpPeerNetwork(dialing);
    t.after(() => network.close());
    return new Promise((resolve) => {
      const handler: PeerLinkHandler = {
        ...quiet,
        opened: () => link.send(Uint8Array.of(1, 2, 3)),
        frame: resolve,
        closed: resolve,
      };
      const link = network.dial(`${name ?? '127.0.0.1'}:${port}`, handler, name && '127.0.0.1');
    });
  };
  return { port, refused, frames, dial };
}

const quiet: PeerLinkHandler = {
  opened: () => {},
  frame: () => {},
  drained: () => {},
  closed: () => {},
};

async function tlsOf(
  authority: TestAuthority,
  kept: Kept,
  options: Partial<TlsIdentityOptions> = {},
): Promise<TcpPeerNetworkOptions> {
  const opened = await openIdentity(kept, { caFile: authority.caFile, ...options });
  return { tls: opened.identity };
}

test('members connect over TLS and verify each other', async (t) => {
  const authority = new TestAuthority(t);
  const a = await listening(t, await tlsOf(authority, authority.issue('a')));
  const answer = await a.dial(await tlsOf(authority, authority.issue('b')));
  assert.deepEqual(answer, Uint8Array.of(1, 2, 3));
  assert.deepEqual(a.refused, []);
});

test('a dialing member needs TLS and a certificate of the same CA', async (t) => {
  const authority = new TestAuthority(t);
  const untrustedCa = new TestAuthority(t);
  const a = await listening(t, await tlsOf(authority, authority.issue('a')));
  const dialed = async (kept: Kept): Promise<void> => {
    const answer = await a.dial(await tlsOf(authority, kept));
    assert.equal(typeof answer, 'string');
  };
  await dialed(untrustedCa.issue('b'));
  assert.match(
    a.refused.join(),
    /rejected a peer connection.*: its certificate is not signed by a trusted CA/,
  );
  await dialed(authority.issue('late', { validFrom: inDays(-9), validTo: inDays(-1) }));
  assert.match(a.refused.join(), /its certificate has expired/);
  // A server certificate, such as that of the client port, is not valid for a member.
  await dialed(authority.issue('server', { usages: ['server'] }));
  assert.match(a.refused.join(), /wrong extended key usage/);
  assert.equal(typeof (await a.dial({})), 'string');
  assert.match(a.refused.join(), /it does not use TLS/);
  assert.deepEqual(a.frames, []);
});

describe('a member that is moving to TLS', () => {
  const echo = Uint8Array.of(1, 2, 3);

  async function moving(authority: TestAuthority, kept: Kept) {
    const reports: string[] = [];
    const unverified = (sentence: string) => reports.push(sentence);
    return { reports, options: { ...(await tlsOf(authority, kept)), unverified } };
  }

  test('works with a plaintext member in both directions, and reports it', async (t) => {
    const authority = new TestAuthority(t);
    const { reports, options } = await moving(authority, authority.issue('a'));
    assert.deepEqual(await (await listening(t, {})).dial(options), echo);
    assert.deepEqual(await (await listening(t, options)).dial({}), echo);
    assert.match(reports.join('\n'), /to 127.* does not use TLS\n.*from 127.* does not use TLS$/);
  });

  test('uses TLS with a member that has it', async (t) => {
    const authority = new TestAuthority(t);
    const { reports, options } = await moving(authority, authority.issue('a'));
    const moved = await tlsOf(authority, authority.issue('b'));
    assert.deepEqual(await (await listening(t, moved)).dial(options), echo);
    const listener = await listening(t, options);
    for (const dialer of [moved, options]) assert.deepEqual(await listener.dial(dialer), echo);
    assert.deepEqual(reports, []);
  });

  test('reports a bad certificate on both sides, without cutting its member off', async (t) => {
    const authority = new TestAuthority(t);
    const good = await moving(authority, authority.issue('a'));
    const bad = await moving(authority, new TestAuthority(t).issue('b'));
    assert.deepEqual(await (await listening(t, bad.options)).dial(good.options), echo);
    assert.deepEqual(await (await listening(t, good.options)).dial(bad.options), echo);
    assert.match(good.reports.join('\n'), /to .* trusted CA.*\n.*from .* trusted CA/);
  });

  test('does not mistake a frame of 790 bytes for a handshake', async (t) => {
    const authority = new TestAuthority(t);
    const { port } = await listening(t, (await moving(authority, authority.issue('a'))).options);
    const network = new TcpPeerNetwork();
    t.after(() => network.close());
    const { promise, resolve } = Promise.withResolvers();
    const frame = new Uint8Array(790);
    network.dial(`127.0.0.1:${port}`, { ...quiet, frame: resolve, closed: resolve }).send(frame);
    assert.deepEqual(await promise, frame);
  });

  test('is the only kind of TLS member that dials plaintext', async (t) => {
    const authority = new TestAuthority(t);
    const plain = await listening(t, {});
    assert.equal(typeof (await plain.dial(await tlsOf(authority, authority.issue('a')))), 'string');
    assert.deepEqual(plain.frames, []);
  });
});

test('an intermediate CA can be the only trusted one', async (t) => {
  const issuing = new TestAuthority(t, new TestAuthority(t));
  const a = await listening(t, await tlsOf(issuing, issuing.issue('a')));
  assert.deepEqual(await a.dial(await tlsOf(issuing, issuing.issue('b'))), Uint8Array.of(1, 2, 3));
});

test('a listening member needs a certificate of the same CA and for its address', async (t) => {
  const authority = new TestAuthority(t);
  const untrustedCa = new TestAuthority(t);
  const own = await tlsOf(authority, authority.issue('b'));
  const foreign = await listening(t, await tlsOf(authority, untrustedCa.issue('a')));
  assert.match(String(await foreign.dial(own)), /not signed by a trusted CA/);
  const elsewhere = authority.issue('a', { hosts: ['10.0.0.9'] });
  const misplaced = await listening(t, await tlsOf(authority, elsewhere));
  assert.match(String(await misplaced.dial(own)), /does not match the host name.*10\.0\.0\.9/);
  const named = authority.issue('a', { hosts: ['a.example'] });
  const other = await listening(t, await tlsOf(authority, named));
  assert.match(String(await other.dial(own)), /it covers DNS:a\.example, but not 127\.0\.0\.1/);
  assert.deepEqual([...foreign.frames, ...misplaced.frames, ...other.frames], []);
});

test('a member dialed at a given IP address needs a certificate for its advertised name', async (t) => {
  const authority = new TestAuthority(t);
  const own = await tlsOf(authority, authority.issue('b'));
  const dial = async (host: string): Promise<Uint8Array | string> => {
    const a = await listening(t, await tlsOf(authority, authority.issue('a', { hosts: [host] })));
    return a.dial(own, 'a.test');
  };
  assert.deepEqual(await dial('a.test'), Uint8Array.of(1, 2, 3));
  for (const host of ['c.test', '127.0.0.1'])
    assert.match(String(await dial(host)), /but not a\.test/);
});

test('only members with an allowed name are accepted, on both sides of a link', async (t) => {
  const authority = new TestAuthority(t);
  const allowed = { allowedNames: { kind: 'cn', names: ['member'] } } as const;
  const strict = await tlsOf(authority, authority.issue('member'), allowed);
  const client = await tlsOf(authority, authority.issue('client'));
  const a = await listening(t, strict);
  assert.deepEqual(await a.dial(strict), Uint8Array.of(1, 2, 3));
  assert.equal(typeof (await a.dial(client)), 'string');
  assert.match(a.refused.join(), /its certificate is for "client", but only member may connect/);
  const other = await listening(t, client);
  assert.match(String(await other.dial(strict)), /is for "client", but only member may connect/);
  assert.deepEqual(other.frames, []);
});

test('a plaintext listener reports that the dialing member uses TLS', async (t) => {
  const authority = new TestAuthority(t);
  const reasons: string[] = [];
  const server = new TcpPeerNetwork();
  t.after(() => server.close());
  const ended = new Promise<void>((resolve) => {
    server.accept(() => ({
      ...quiet,
      closed: (reason) => {
        reasons.push(reason);
        resolve();
      },
    }));
  });
  const { port } = await server.listen('127.0.0.1', 0);
  const network = new TcpPeerNetwork(await tlsOf(authority, authority.issue('b')));
  t.after(() => network.close());
  network.dial(`127.0.0.1:${port}`, quiet);
  await ended;
  assert.match(reasons.join(), /the other member has peer TLS enabled but this member does not/);
});

test('a replaced certificate is used without a restart, also for outgoing links', async (t) => {
  const authority = new TestAuthority(t);
  const listener = authority.issue('a');
  const a = await listening(t, await tlsOf(authority, listener));
  const dialer = authority.issue('b');
  const b = await tlsOf(authority, dialer);
  assert.deepEqual(await a.dial(b), Uint8Array.of(1, 2, 3));
  authority.issue('b', { validFrom: inDays(-9), validTo: inDays(-1) });
  // The member takes the certificate while it is valid.
  const then = inDays(-2).getTime();
  const earlier = t.mock.method(Date, 'now', () => then);
  await b.tls?.refresh();
  earlier.mock.restore();
  assert.equal(typeof (await a.dial(b)), 'string');
  assert.match(a.refused.join(), /its certificate has expired/);
});

test('members connect with both a revocation list and allowed names', async (t) => {
  const authority = new TestAuthority(t);
  const options = await tlsOf(authority, authority.issue('member'), {
    crlFile: authority.revoke(authority.issue('lost')),
    allowedNames: { kind: 'cn', names: ['member'] },
  });
  const a = await listening(t, options);
  assert.deepEqual(await a.dial(options), Uint8Array.of(1, 2, 3));
});

for (const side of ['dialed', 'accepted']) {
  test(`a member closes a link that it has ${side} when the other's certificate is revoked`, async (t) => {
    const authority = new TestAuthority(t);
    const lost = authority.issue('lost');
    const kept = await tlsOf(authority, authority.issue('kept'), { crlFile: authority.revoke() });
    const other = await tlsOf(authority, lost);
    const { port } = await listening(t, side === 'accepted' ? kept : other);
    const network = new TcpPeerNetwork(side === 'accepted' ? other : kept);
    t.after(() => network.close());
    const seen = new EventEmitter();
    const link = network.dial(`127.0.0.1:${port}`, {
      ...quiet,
      opened: () => link.send(Uint8Array.of(1)),
      frame: () => seen.emit('next', 'frame'),
      closed: () => seen.emit('next', 'closed'),
    });
    assert.deepEqual(await once(seen, 'next'), ['frame']);
    authority.revoke(lost);
    const next = once(seen, 'next');
    await kept.tls?.refresh();
    link.send(Uint8Array.of(2));
    assert.deepEqual(await next, ['closed']);
  });
}

test('a connection that begins no handshake is closed', { timeout: 30_000 }, async (t) => {
  const authority = new TestAuthority(t);
  const options = await tlsOf(authority, authority.issue('a'));
  const a = await listening(t, { ...options, silenceMsMax: 50 });
  await once(connect(a.port, '127.0.0.1').resume(), 'close');
  assert.match(a.refused.join(), /the TLS handshake timed out/);
});

test('three members form a cluster over TLS, and a client learns their https addresses', async (t) => {
  const authority = new TestAuthority(t);
  const kept = authority.issue('member');
  const { cert, key } = authority.issue('client', { usages: ['client'] });
  const names = ['a', 'b', 'c'];
  const ports = await freePorts(names.length);
  const initialCluster = names.map((name, at) => `${name}=127.0.0.1:${ports[at]}`);
  const root = mkdtempSync(join(tmpdir(), 'lockstep-tls-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const members: RunningMember[] = await Promise.all(
    names.map((name, at) =>
      startMember({
        name,
        initialCluster,
        dataDir: join(root, name),
        walSegmentBytes: 1024 * 1024,
        listen: '127.0.0.1:0',
        peerListen: `127.0.0.1:${ports[at]}`,
        certFile: kept.certFile,
        keyFile: kept.keyFile,
        trustedCaFile: authority.caFile,
        peerCertFile: kept.certFile,
        peerKeyFile: kept.keyFile,
        peerTrustedCaFile: authority.caFile,
        peerCertAllowedCn: ['member'],
      }),
    ),
  );
  t.after(() => Promise.all(members.map((member) => member.close())));
  const [first] = members;
  assert.ok(first);
  const tls = { ca: authority.ca, cert, key };
  const options = { endpoints: first.clientAddress, tls };
  await using early = new Client(options);
  await early.put('over', 'tls');
  // Each member registers its address with a log entry after its start.
  while (
    (await new Members(early).list({ serializable: true })).some(
      ({ clientAddress }) => clientAddress === '',
    )
  );
  await using client = new Client(options);
  // The client requests the member list when it connects, and the responses to later requests
  // arrive after the list.
  for (let count = 0; count < 2; count++) await client.get('over');
  const { port } = new URL(`https://${first.clientAddress}`);
  const empty = toBinary(MemberListRequestSchema, create(MemberListRequestSchema, {}));
  const headers = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Cluster/MemberList',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  const body = Buffer.concat([Buffer.from([0, 0, 0, 0, empty.length]), empty]);
  const { bytes } = await https2(Number(port), headers, tls, body);
  const listed = fromBinary(MemberListResponseSchema, bytes.subarray(5)).members;
  assert.deepEqual(
    new Set(listed.flatMap(({ clientURLs }) => clientURLs)),
    new Set(members.map(({ clientAddress }) => `https://${clientAddress}`)),
  );
  for (const { peerURLs } of listed) assert.match(peerURLs.join(), /^https:\/\//);
  await first.close();
  assert.equal((await client.get('over'))?.value, 'tls');
});
