import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { expiredAuthority, inDays, TestAuthority } from '../../../test/support/certificates.ts';
import { resolveConfig, resolveGatewayConfig } from '../../src/config/config.ts';
import { openTls } from '../../src/start/certificates.ts';
import { wrapLogger } from '../../src/start/logger.ts';
import { checkGateway, checkMember } from '../../src/start/preflight.ts';

type Options = Parameters<TestAuthority['issue']>[1];

/** Opens one certificate for both ports of a member. */
async function opened(t: TestContext, options?: Options) {
  const authority = new TestAuthority(t);
  const { cert, certFile, keyFile } = authority.issue('member', options);
  const config = resolveConfig({
    dataDir: join(dirname(certFile), 'data'),
    certFile,
    keyFile,
    peerCertFile: certFile,
    peerKeyFile: keyFile,
    peerTrustedCaFile: authority.caFile,
  });
  const warned: string[] = [];
  const warn = (_: object, sentence: string): void => void warned.push(sentence);
  const log = new EventEmitter();
  const info = (): void => void log.emit('info');
  const tls = await openTls(config, wrapLogger({ info, warn, error: warn }, 'a'));
  t.after(() => tls.close());
  return {
    cert,
    files: { certFile, keyFile },
    config,
    tls,
    log,
    warned,
    renew: (next?: Options): string => authority.issue('member', next).cert,
    async inUse(): Promise<unknown[]> {
      await tls.check();
      return [tls.client?.context.cert, tls.peer?.context.cert];
    },
  };
}

test('a certificate for another host replaces only one that has expired', async (t) => {
  const { cert, renew, inUse, warned } = await opened(t, { validTo: inDays(20) });
  const other = renew({ hosts: ['b.example'], validTo: inDays(60) });
  assert.deepEqual(await inUse(), [cert, cert]);
  assert.match(
    warned.join(),
    /keeping the previous certificate.* is valid for DNS:b\.example but not for the advertised host 127/,
  );
  t.mock.timers.enable({ apis: ['Date'], now: inDays(21) });
  assert.deepEqual(await inUse(), [other, other]);
});

test('a certificate that was never for the advertised address can be renewed', async (t) => {
  const { renew, inUse } = await opened(t, { hosts: ['proxy.example'] });
  const renewed = renew({ hosts: ['proxy.example', 'other.example'] });
  assert.deepEqual(await inUse(), [renewed, renewed]);
});

test('a port keeps its certificate if the new one lacks a usage that the port needs', async (t) => {
  const { cert, config, renew, inUse } = await opened(t);
  renew({ usages: ['client'] });
  assert.deepEqual(await inUse(), [cert, cert]);
  const forServers = renew({ usages: ['server'] });
  assert.deepEqual(await inUse(), [forServers, cert]);
  assert.match(
    (await checkMember(config)).warnings.join(),
    /is missing the clientAuth extended key usage/,
  );
  const right = renew();
  assert.deepEqual(await inUse(), [right, right]);
});

test('the metrics show a renewed certificate without a new connection', async (t) => {
  const { tls, log, renew } = await opened(t);
  const seconds = Date.parse(new X509Certificate(renew({ validTo: inDays(77) })).validTo) / 1_000;
  const renewedPorts = (): string[] =>
    tls.readings().flatMap(({ port, expiresSeconds }) => (expiresSeconds === seconds ? port : []));
  const nextScrape = performance.now() + 15_000;
  t.mock.method(performance, 'now', () => nextScrape);
  while (renewedPorts().length < 2) await once(log, 'info');
  assert.deepEqual(renewedPorts(), ['client', 'peer']);
});

test('the check of a member or a gateway fails for a certificate that has expired', async (t) => {
  const { config, files } = await opened(t, { validFrom: inDays(-9), validTo: inDays(-1) });
  await assert.rejects(checkMember(config), /member\.pem expired on/);
  const gateway = resolveGatewayConfig({ ...files, upstream: '127.0.0.1:1' });
  await assert.rejects(checkGateway(gateway), /member\.pem expired on/);
});

test('the check fails if every trusted CA has expired', async (t) => {
  const authority = new TestAuthority(t);
  const { certFile, keyFile } = authority.issue('member');
  const expired = expiredAuthority();
  const caFile = authority.file('old.pem', expired);
  const dataDir = join(dirname(certFile), 'data');
  const clients = { certFile, keyFile, trustedCaFile: caFile };
  const peers = { peerCertFile: certFile, peerKeyFile: keyFile, peerTrustedCaFile: caFile };
  const refusal = /old\.pem does not contain a valid CA certificate: the first one expired on/;
  for (const tls of [clients, peers])
    await assert.rejects(checkMember(resolveConfig({ dataDir, ...tls })), refusal);
  const gateway = resolveGatewayConfig({ ...clients, upstream: '127.0.0.1:1' });
  await assert.rejects(checkGateway(gateway), refusal);
  authority.file('old.pem', expired + authority.ca);
  await checkMember(resolveConfig({ dataDir, ...clients }));
});

test('the check warns once of a file that both ports use', async (t) => {
  const { config } = await opened(t, { hosts: ['b.example'] });
  assert.equal((await checkMember(config)).warnings.length, 1);
});

test('the check warns of a peer certificate from another CA', async (t) => {
  const { config } = await opened(t);
  assert.doesNotMatch((await checkMember(config)).warnings.join(), /any CA/);
  const peerTls = { ...config.peerTls, caFile: new TestAuthority(t).caFile };
  assert.match(
    (await checkMember({ ...config, peerTls })).warnings.join(),
    /is not signed by any CA in/,
  );
});
