/** Starts gateways before an etcd that cannot serve them yet, or not with these settings. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Auth, Client, DeniedError, Session, UnauthenticatedError } from '@lockstep/client';
import { TestAuthority } from '../../support/certificates.ts';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { GatewayProcess, startGateways } from '../../support/gateways/gateways.ts';
import { freePorts } from '../../support/network/ports.ts';
import { type TestLike, temporaryDirectory } from '../../support/processes/processes.ts';
import { EtcdReader } from '../support/etcd-reader.ts';

async function startEtcd(
  t: TestLike,
  options?: Parameters<typeof EtcdProcess.start>[1],
): Promise<EtcdProcess> {
  const etcd = await EtcdProcess.start(join(temporaryDirectory(), 'etcd'), options);
  t.after(() => etcd.kill());
  return etcd;
}

/** Starts a gateway without waiting until it is ready. */
async function startGateway(
  t: TestLike,
  upstream: readonly string[],
  flags: readonly string[] = [],
): Promise<GatewayProcess> {
  const [port] = await freePorts(1);
  const gateway = new GatewayProcess(`127.0.0.1:${port}`, upstream, flags);
  t.after(() => gateway.kill());
  gateway.start();
  return gateway;
}

describe('a gateway', { skip, concurrency: 2 }, () => {
  test('waits for etcd, and logs why each endpoint does not answer', async (t) => {
    const etcd = await startEtcd(t);
    await etcd.kill();
    const [unused] = await freePorts(1);
    const gateway = await startGateway(t, [`http://127.0.0.1:${unused}`, `http://${etcd.address}`]);
    const refused = [`127.0.0.1:${unused}`, etcd.address].map((at) => `${at}: connection refused`);
    await gateway.program.said(
      new RegExp(`cannot reach any member of the upstream cluster: ${refused.join('; ')}`),
    );
    await etcd.run();
    await gateway.ready();
    await using client = new Client({ endpoints: gateway.address });
    await client.put('a', '1');
  });

  test('does not use an endpoint of another cluster', async (t) => {
    const [own, foreign] = [await startEtcd(t), await startEtcd(t)];
    const upstream = [own, foreign].map(({ address }) => `http://${address}`);
    const gateway = await startGateway(t, upstream);
    await gateway.ready();
    await using client = new Client({ endpoints: gateway.address });
    await client.put('a/1', '');
    await own.kill();
    const waiting = client.put('a/2', '', { timeoutMs: 60_000 });
    await gateway.program.said(
      new RegExp(`${foreign.address} because it belongs to a different cluster \\(\\d+\\)`),
    );
    await own.run();
    await waiting;
    for (const [{ address }, keys] of [
      [own, ['a/1', 'a/2']],
      [foreign, []],
    ] as const) {
      using reader = new EtcdReader(address, { key: 'a/', rangeEnd: 'a0' });
      assert.deepEqual(
        (await reader.read()).pairs.map(({ key }) => key),
        keys,
      );
    }
  });

  test('refuses the requests of a user without permissions, and of clients without a user', async (t) => {
    const { endpoints } = await startGateways(t, { gateways: 1 });
    await using anonymous = new Client({ endpoints });
    const auth = new Auth(anonymous);
    await auth.addUser('root', 'secret');
    await auth.grantRole('root', 'root');
    await auth.addUser('bob', 'his');
    await auth.enable();
    await using bob = new Client({ endpoints, auth: { name: 'bob', password: 'his' } });
    for (const [client, refusal] of [
      [bob, DeniedError],
      [anonymous, UnauthenticatedError],
    ] as const) {
      await assert.rejects(client.get('a'), refusal);
      await assert.rejects(client.put('a', '1'), refusal);
      await assert.rejects(client.watch({ key: 'a' }).ready(), refusal);
    }
    await using wrong = new Client({ endpoints, auth: { name: 'bob', password: 'hers' } });
    await assert.rejects(Session.open(wrong), /password|authentication failed/);
  });

  test('logs why the TLS handshake with etcd fails, and lets users log in once the files are replaced', async (t) => {
    const [authority, other] = [new TestAuthority(t), new TestAuthority(t)];
    const server = authority.issue('etcd');
    const own = authority.issue('gateway');
    const [health] = await freePorts(1);
    const etcd = await startEtcd(t, {
      health: `127.0.0.1:${health}`,
      flags: [
        ...['--cert-file', server.certFile, '--key-file', server.keyFile],
        ...['--client-cert-auth', '--trusted-ca-file', authority.caFile],
      ],
    });
    const foreign = other.issue('gateway');
    const trusting = ['--upstream-trusted-ca-file', authority.caFile];
    const certified = ({ certFile, keyFile }: typeof own): string[] => [
      ...['--upstream-cert-file', certFile, '--upstream-key-file', keyFile],
    ];
    for (const [flags, reason] of [
      [['--upstream-trusted-ca-file', other.caFile, ...certified(own)], /certificate/],
      [trusting, /TLS: .*(certificate|unknown ca)/],
      [[...trusting, ...certified(foreign)], /TLS: .*(certificate|unknown ca)/],
    ] as const) {
      const gateway = await startGateway(t, [`https://${etcd.address}`], flags);
      const [sentence] = await gateway.program.said(
        /cannot reach any member of the upstream cluster: .*/,
      );
      t.diagnostic(sentence);
      assert.match(sentence, reason);
      assert.ok(sentence.includes(etcd.address));
      await gateway.kill();
    }
    const gateway = await startGateway(
      t,
      [`https://${etcd.address}`],
      [...trusting, ...certified(foreign)],
    );
    await gateway.program.said(/cannot reach any member of the upstream cluster/);
    writeFileSync(foreign.certFile, own.cert);
    writeFileSync(foreign.keyFile, own.key);
    await gateway.ready();
    const endpoints = gateway.address;
    const metrics = await (await fetch(`http://${endpoints}/metrics`)).text();
    const expiry = Date.parse(new X509Certificate(own.cert).validTo) / 1_000;
    const line = `expiration_timestamp_seconds{port="upstream",certificate="own"} ${expiry}\n`;
    assert.ok(metrics.includes(line), metrics);
    await using anonymous = new Client({ endpoints });
    const auth = new Auth(anonymous);
    await auth.addUser('root', 'secret');
    await auth.grantRole('root', 'root');
    await auth.enable();
    await using root = new Client({ endpoints, auth: { name: 'root', password: 'secret' } });
    assert.equal(await root.get('a'), undefined);
    // The name in the certificate is no user yet.
    const later = await startGateway(
      t,
      [`https://${etcd.address}`],
      [...trusting, ...certified(own)],
    );
    await later.ready();
    await new Auth(root).addUser('gateway', 'unused');
    await new Auth(root).grantRole('gateway', 'root');
    await assert.rejects(anonymous.get('a'), UnauthenticatedError);
    await assert.rejects(anonymous.put('a', '1'), UnauthenticatedError);
    await assert.rejects(anonymous.watch({ key: 'a' }).ready(), UnauthenticatedError);
  });
});
