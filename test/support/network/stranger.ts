/** What a caller without credentials on another host can do at a port. */

import { request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { TestContext } from 'node:test';
import { TcpPeerNetwork } from '../../../server/src/io/tcp-peer-network.ts';
import { decodeFrame, encodeFrame } from '../../../server/src/member/peers/frame.ts';
import { openIdentity, TestAuthority } from '../certificates.ts';

/** Reaches a port that listens on all addresses, but not one that listens on 127.0.0.1. */
const fromOutside = '127.0.0.2';

/** Returns true if the peer port lists the members. By default, the caller signs its own certificate. */
export async function listsMembers(
  t: TestContext,
  port: number,
  host: string = fromOutside,
  stolen?: { cert: string; key: string },
): Promise<boolean> {
  const authority = new TestAuthority(t);
  const { cert, key } = stolen ?? authority.issue('stranger');
  const [certFile, keyFile] = [authority.file('cert.pem', cert), authority.file('key.pem', key)];
  const { identity } = await openIdentity({ certFile, keyFile });
  const network = new TcpPeerNetwork({ tls: identity, unverified: () => {}, silenceMsMax: 20_000 });
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const link = network.dial(`${host}:${port}`, {
    opened: () => link.send(encodeFrame({ type: 'lookup' })),
    frame: (bytes) => resolve(decodeFrame(bytes).type === 'lookupReply'),
    drained: () => {},
    closed: () => resolve(false),
  });
  return promise.finally(() => network.close());
}

/** Returns true if the port answers with 200, in plaintext or with TLS. */
export async function accepts(port: number, method: string, path: string): Promise<boolean> {
  const options = {
    host: fromOutside,
    port,
    method,
    path,
    agent: false,
    rejectUnauthorized: false,
  };
  const attempts = [plainRequest, secureRequest].map(
    (request) =>
      new Promise((resolve) => {
        request(options, (response) => resolve(response.resume().statusCode))
          .on('error', resolve)
          .end();
      }),
  );
  return (await Promise.all(attempts)).includes(200);
}
