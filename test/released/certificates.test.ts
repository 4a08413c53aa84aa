/** Tests that this version and the latest release issue certificates from each other's CAs. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import * as current from '../../cli/src/certificates/certificate.ts';
import { inDays } from '../support/certificates.ts';
import { nameOf } from '../support/test-issuer.ts';
import { releasedCheckout } from './checkout.ts';
import { noHistory } from './history.ts';

async function released(): Promise<typeof current> {
  return import(join(await releasedCheckout(), 'cli/src/certificates/certificate.ts'));
}

const name = 'Lockstep members';
const options = {
  commonName: 'member',
  usages: ['server', 'client'],
  hosts: ['a.example', '*.b.example', '127.0.0.1', '::1', 'fd00::', '2001:DB8:0:1::a'],
  validTo: inDays(9),
} as const;

for (const owner of ['this version', 'the latest release']) {
  test(`members of both versions trust each other with a CA of ${owner}`, {
    skip: noHistory,
  }, async (t) => {
    const versions = [current, await released()];
    const ca = await versions[owner === 'this version' ? 0 : 1].createAuthority(name, inDays(9));
    const pairs = await Promise.all(
      versions.map((one) => one.issue(one.readAuthority(ca), options)),
    );
    const [ours, theirs] = pairs.map(({ cert }) => new X509Certificate(cert));
    for (const field of [
      'subject',
      'issuer',
      'subjectAltName',
      'keyUsage',
      'validTo',
      'ca',
    ] as const) {
      assert.deepEqual(ours[field], theirs[field], field);
    }
    // Unlike OpenSSL, Go compares the encoded names.
    for (const { raw } of [ours, theirs, new X509Certificate(ca.cert)])
      assert.ok(raw.includes(nameOf(name)));

    for (const [listener, dialer] of [pairs, pairs.toReversed()]) {
      const server = createServer({ ...listener, ca: ca.cert, requestCert: true }).listen(
        0,
        '127.0.0.1',
      );
      t.after(() => server.close());
      await once(server, 'listening');
      const { port } = server.address() as AddressInfo;
      const socket = connect({ ...dialer, ca: ca.cert, host: '127.0.0.1', port });
      t.after(() => socket.destroy());
      const [[accepted]] = await Promise.all([
        once(server, 'secureConnection'),
        once(socket, 'secureConnect'),
      ]);
      assert.ok(accepted.authorized && socket.authorized);
      accepted.end();
    }
  });
}
