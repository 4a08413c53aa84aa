/** The names in the certificates of `init`, `invite` and `join`. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createServer } from 'node:tls';
import { onLinux } from '../../test/support/processes/on-linux.ts';
import {
  certify,
  createAuthority,
  type IssuedCertificate,
  issue,
} from '../src/certificates/certificate.ts';
import { planCertificate } from '../src/cluster/setup/invitation-certificate.ts';
import { checkOutbound } from '../src/cluster/setup/peer-connectivity.ts';
import { pathsBelow } from '../src/host-files/paths.ts';
import { parseMemberAddress } from '../src/setup/member-address.ts';
import {
  extendedCertificate,
  memberCertificate,
  namesOf,
  parseTlsSans,
} from '../src/setup/member-certificate.ts';

const validTo = new Date(Date.now() + 3_600_000);
const ca = await createAuthority('members', validTo);

function certificateFor(host: string, ...names: string[]): Promise<IssuedCertificate> {
  return memberCertificate(ca, parseMemberAddress(host, 'the address'), names);
}

test('--tls-san takes hostnames, wildcards and IP addresses', async () => {
  const names = parseTlsSans(['Store.example', '*.example', '10.0.0.9', 'FD00:0::1']);
  assert.deepEqual(names, ['store.example', '*.example', '10.0.0.9', 'fd00::1']);
  const { cert } = await certificateFor('10.0.0.1', ...names);
  assert.deepEqual(namesOf(new X509Certificate(cert)), [
    ...['10.0.0.1', ...names],
    ...['localhost', '127.0.0.1', '::1'],
  ]);
  assert.equal(await extendedCertificate(ca, new X509Certificate(cert), names), undefined);
  for (const name of ['', 'a,b', 'a:2379', 'https://a', '10.0.0.256', 'fe80::1%eth0'])
    assert.throws(() => parseTlsSans([name]), /must be one hostname or IP address/, name);
});

test('an address that a certificate cannot hold is rejected', async () => {
  for (const host of ['fe80::1%eth0', '::ffff:10.0.0.1', 'a b']) {
    const options = { commonName: 'a', usages: ['server'], hosts: [host], validTo } as const;
    await assert.rejects(issue(ca, options), /is neither a hostname nor an IP address/, host);
  }
});

test('a name can be added to a certificate that the operator signed for an RSA key', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const own = await certify(ca, publicKey, {
    commonName: 'a',
    usages: ['server'],
    hosts: ['a'],
    validTo,
  });
  const extended = new X509Certificate(
    await extendedCertificate(ca, new X509Certificate(own), ['b']),
  );
  assert.deepEqual(namesOf(extended).slice(0, 2), ['a', 'b']);
  assert.ok(extended.checkPrivateKey(privateKey), 'the key has changed');
});

test(
  "localhost in a certificate does not let it pass for another peer's address",
  onLinux('127.0.0.2'),
  async (t) => {
    const reach = async (certificate: IssuedCertificate) => {
      const server = createServer(certificate).listen(0, '127.0.0.2');
      t.after(() => server.close());
      await once(server, 'listening');
      const { port } = server.address() as AddressInfo;
      await checkOutbound(`127.0.0.2:${port}`, {
        ...(await certificateFor('127.0.0.4')),
        ca: ca.cert,
      });
    };
    await reach(await certificateFor('127.0.0.2'));
    await assert.rejects(reach(await certificateFor('127.0.0.3')), /does not match certificate/);
  },
);

test('join drops no name without a warning', async (t) => {
  const installed = await certificateFor('10.0.0.2', 'old.example');
  const root = mkdtempSync(join(tmpdir(), 'lockstep-'));
  t.after(() => rmSync(root, { recursive: true }));
  const paths = pathsBelow(root);
  mkdirSync(paths.settings, { recursive: true });
  writeFileSync(paths.member, 'peer-listen: 10.0.0.2:2380\n');
  writeFileSync(paths.memberCert, installed.cert);
  writeFileSync(paths.memberKey, installed.key);
  const plan = async (isNew: boolean, address: string, ...names: string[]) => {
    const invitation = {
      address,
      ca: ca.cert,
      certificate: await certificateFor(address, ...names),
    };
    const { files, warnings } = await planCertificate(paths, invitation, isNew);
    return [files.length > 0, /not valid for (.*);/.exec(String(warnings))?.[1]];
  };
  assert.deepEqual(await plan(true, '10.0.0.2'), [false, undefined]);
  assert.deepEqual(await plan(true, '10.0.0.2', 'old.example'), [true, undefined]);
  assert.deepEqual(await plan(true, '10.0.0.2', 'new.example'), [false, 'new.example']);
  assert.deepEqual(await plan(true, '10.0.0.3'), [true, 'old.example']);
  assert.deepEqual(await plan(false, '10.0.0.2', 'old.example'), [false, undefined]);
  assert.deepEqual(await plan(false, '10.0.0.2', 'old.example', 'new.example'), [true, undefined]);
  const forOtherKey = {
    address: '10.0.0.2',
    extendedCertificate: (await certificateFor('10.0.0.2')).cert,
  };
  await assert.rejects(planCertificate(paths, forOtherKey, false), /is not for/);
});
