/** Tests the request timeout of `lockstep serve` with connections that send one byte at a time. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { closeOf } from '../../../server/test/support/socket-close.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { Program } from '../../support/processes/processes.ts';
import { planMembers, smallFiles } from '../../support/processes/real-cluster.ts';

const limitMs = 5_000;
/** With this pause between two bytes, each request takes more than three times the limit. */
const gapMs = 800;

const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const settings = '\0\0\0\x04\0\0\0\0\0';
/** A HEADERS frame of 64 bytes on the first stream. */
const headers = `\0\0\x40\x01\x04\0\0\0\x01${'\x83\x86'.repeat(32)}`;

interface Caller {
  readonly name: string;
  /** Sent immediately, before the bytes of `slowly`. */
  readonly immediately: string;
  readonly slowly: string;
}

const callers: readonly Caller[] = [
  { name: 'HTTP/1', immediately: '', slowly: 'GET /version HTTP/1.1\r\nhost: localhost\r\n' },
  { name: 'HTTP/2', immediately: '', slowly: preface },
  { name: 'gRPC', immediately: preface + settings, slowly: headers },
];

/**
 * Sends the request byte by byte, and asserts that the member closes the connection after the
 * limit, but before the last byte.
 */
async function trickle(socket: Socket, caller: Caller, begun: number): Promise<void> {
  const { name, immediately, slowly } = caller;
  socket.on('error', () => {});
  socket.resume();
  const closed = closeOf(socket);
  if (immediately !== '') socket.write(immediately, 'latin1');
  let at = 0;
  const timer = setInterval(() => {
    if (at === slowly.length || !socket.writable) socket.destroy();
    else socket.write(slowly.charAt(at++), 'latin1');
  }, gapMs);
  await closed;
  clearInterval(timer);
  const ms = performance.now() - begun;
  assert.ok(ms > limitMs - 500, `${name}: closed after ${Math.round(ms)} ms`);
  assert.ok(at < slowly.length, `${name}: the member has waited for the whole request`);
}

async function serve(t: TestContext, ...flags: string[]): Promise<number> {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const address = ['--listen', plan.clientAddress, '--peer-listen', plan.peerAddress];
  const args = ['serve', ...address, '--data-dir', plan.dataDir, ...smallFiles, ...flags];
  const program = new Program(args);
  t.after(() => program.kill('SIGKILL'));
  await program.serving;
  return Number(plan.clientAddress.split(':').at(-1));
}

describe('a member closes a connection that does not complete a request in time', {
  concurrency: true,
}, () => {
  test('on a plaintext port, and keeps an idle HTTP/2 connection', async (t) => {
    const port = await serve(t);
    const waiting = connectHttp2(`http://127.0.0.1:${port}`);
    t.after(() => waiting.destroy());
    await Promise.all(
      callers.map(async (caller) => {
        const begun = performance.now();
        await trickle(connect(port, '127.0.0.1'), caller, begun);
      }),
    );
    const stream = waiting.request({ ':path': '/version' });
    const [answer] = await once(stream.resume(), 'response');
    assert.equal(answer[':status'], 200);
  });

  test('on a TLS port, also during the handshake', async (t) => {
    const authority = new TestAuthority(t);
    const { certFile, keyFile } = authority.issue('server');
    const port = await serve(t, '--cert-file', certFile, '--key-file', keyFile);
    const hello = { name: 'a handshake', immediately: '\x16\x03\x01\x02', slowly: '\0'.repeat(40) };
    const begun = performance.now();
    await Promise.all([
      trickle(connect(port, '127.0.0.1'), hello, begun),
      ...callers.map(async (caller) => {
        const ALPNProtocols = [caller.name === 'HTTP/1' ? 'http/1.1' : 'h2'];
        const socket = connectTls({ port, host: '127.0.0.1', ca: authority.ca, ALPNProtocols });
        await once(socket, 'secureConnect');
        await trickle(socket, caller, begun);
      }),
    ]);
  });
});
