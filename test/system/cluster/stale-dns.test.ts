/**
 * Names always resolve to 127.0.0.2 and up. A member moves to 127.0.0.1, the source address of
 * loopback connections.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { TestAuthority } from '../../support/certificates.ts';
import { onLinux } from '../../support/processes/on-linux.ts';
import { MemberProcess, planMembers, RealCluster } from '../../support/processes/real-cluster.ts';

const ips: Record<string, string> = {
  'a.test': '127.0.0.2',
  'b.test': '127.0.0.3',
  'c.test': '127.0.0.4',
};

const resolver = `
  const dns = require('node:dns');
  const { lookup } = dns;
  dns.lookup = (name, ...rest) => lookup(${JSON.stringify(ips)}[name] ?? name, ...rest);`;

for (const old of ['refuses connections', 'never responds', 'leads to another member']) {
  const title = `with peer TLS, a moved member serves and votes while its old address ${old}`;
  test(title, onLinux('several loopback addresses'), async (t) => {
    const authority = new TestAuthority(t);
    const variables = { NODE_OPTIONS: `--require ${authority.file('resolver.cjs', resolver)}` };
    const plans = await planMembers(3);
    const port = Number(plans[0].peerAddress.split(':')[1]);
    const initialCluster = plans.map(({ name }) => `${name}=${name}.test:${port}`).join();
    const members = plans.map((plan) => {
      const host = `${plan.name}.test`;
      const { certFile, keyFile } = authority.issue(plan.name, { hosts: [host] });
      const flags = [
        ...plan.flags,
        ...['--peer-advertise', `${host}:${port}`, '--peer-trusted-ca-file', authority.caFile],
        ...['--peer-cert-file', certFile, '--peer-key-file', keyFile],
      ];
      return { ...plan, peerAddress: `${ips[host]}:${port}`, initialCluster, flags, variables };
    });
    const cluster = new RealCluster(members);
    t.after(() => cluster.kill());
    await cluster.start();
    await cluster.caughtUp();
    const { leader } = await cluster.leader();
    const [mover, third] = cluster.others(leader);
    await mover.kill();

    if (old !== 'refuses connections') {
      const squatter = createServer((socket) => {
        socket.on('error', () => {});
        if (old === 'never responds') socket.resume();
        else pipeline(socket, connect(port, ips[`${third.name}.test`]), socket, () => {});
      });
      t.after(() => squatter.close());
      await once(squatter.listen(port, ips[`${mover.name}.test`]), 'listening');
    }
    const moved = new MemberProcess({ ...mover.plan, peerAddress: `127.0.0.1:${port}` });
    t.after(() => moved.kill());
    await moved.run();

    await using client = new Client({ endpoints: moved.address, learnEndpoints: false });
    await client.put('key', 'with the old leader');
    await leader.kill();
    await client.put('key', 'with a new leader');
    assert.equal((await client.get('key'))?.version, 2);
  });
}
