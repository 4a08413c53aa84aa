import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, type MemberInfo, Members } from '@lockstep/client';
import { type Logger, type StartOptions, startMember } from '@lockstep/server';
import { useDnsServer } from '../../support/network/dns-server.ts';
import { freePorts } from '../../support/network/ports.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

const record = '_etcd-server._tcp.example.com';

interface Line {
  readonly event: string;
  readonly sentence: string;
}

function linesOf(): { readonly log: Logger; readonly lines: readonly Line[] } {
  const lines: Line[] = [];
  const write = (fields: object, sentence: string): void => {
    lines.push({ ...(fields as { event: string }), sentence });
  };
  return { log: { info: write, warn: write, error: write }, lines };
}

/** Returns the settings of new members, which differ only in their name and addresses. */
async function plan(count: number): Promise<(StartOptions & { port: number })[]> {
  const root = temporaryDirectory();
  const ports = await freePorts(2 * count);
  return Array.from({ length: count }, (_, at) => ({
    name: `m${at}`,
    dataDir: join(root, `m${at}`),
    walSegmentBytes: 1024 * 1024,
    listen: `127.0.0.1:${ports[2 * at]}`,
    peerListen: `127.0.0.1:${ports[2 * at + 1]}`,
    discoverySrv: 'example.com',
    port: ports[2 * at + 1] ?? 0,
  }));
}

const start = ({ port: _, ...options }: StartOptions & { port?: number }) => startMember(options);

function registered(client: Client): Promise<readonly MemberInfo[]> {
  return until('all members are registered', async () => {
    const found = await new Members(client).list();
    return found.every(({ clientAddress }) => clientAddress !== '') && found;
  });
}

test('members find each other by SRV records, and do not ask again once they have data', async (t) => {
  const planned = await plan(3);
  const dns = await useDnsServer(t, { [record]: planned.map(({ port }) => `localhost:${port}`) });
  const run = async (): Promise<unknown> => {
    const members = await Promise.all(planned.map(start));
    try {
      await Promise.all(members.map(({ ready }) => ready));
      await using client = new Client({
        endpoints: members.map((one) => one.clientAddress),
      });
      await client.put('a', '1');
      const list = await registered(client);
      return list.map(({ memberId, name, peerAddress }) => ({ memberId, name, peerAddress }));
    } finally {
      await Promise.all(members.map((member) => member.close()));
    }
  };
  const list = await run();
  assert.deepEqual(
    (list as { name: string; peerAddress: string }[])
      .map(({ name, peerAddress }) => `${name} ${peerAddress}`)
      .sort(),
    planned.map(({ name, port }) => `${name} localhost:${port}`),
  );
  const asked = dns.queries.length;
  dns.records = {};
  assert.deepEqual(await run(), list);
  assert.equal(dns.queries.length, asked);
});

test('a discovered member keeps its host name when it restarts with a new client address', async (t) => {
  const [only, spare] = await plan(2);
  assert.ok(only && spare);
  const own = `localhost:${only.port}`;
  await useDnsServer(t, { [record]: [own] });
  const peerAddressAfterStart = async (options) => {
    await using member = await start(options);
    await member.ready;
    await using client = new Client({ endpoints: member.clientAddress });
    const { peerAddress } = await until('the client address is registered', async () => {
      const list = await new Members(client).list();
      return list.find(({ clientAddress }) => clientAddress === member.clientAddress);
    });
    return peerAddress;
  };
  assert.equal(await peerAddressAfterStart(only), own);
  assert.equal(await peerAddressAfterStart({ ...only, listen: spare.listen }), own);
  // A member that has really moved announces its new address.
  assert.equal(
    await peerAddressAfterStart({ ...only, peerListen: spare.peerListen }),
    spare.peerListen,
  );
});

test('a member joins the running cluster in the SRV records', async (t) => {
  const [first, second] = await plan(2);
  assert.ok(first && second);
  await useDnsServer(t, { [record]: [`localhost:${first.port}`] });
  await using member = await start(first);
  await member.ready;
  await using client = new Client({ endpoints: member.clientAddress });
  await registered(client);
  await new Members(client).add({ peerAddress: `127.0.0.1:${second.port}` });
  await using joiner = await start({ ...second, initialClusterState: 'existing' });
  await joiner.ready;
  assert.equal((await new Members(client).list()).length, 2);
});

test('a member that has not begun its cluster follows corrected records', async (t) => {
  const [first, second] = await plan(2);
  assert.ok(first && second);
  const own = `localhost:${first.port}`;
  const dns = await useDnsServer(t, { [record]: [own, `localhost:${second.port}`] });
  await (await start(first)).close();
  dns.records = { [record]: [own] };
  await using member = await start(first);
  await member.ready;
});

test('a member waits until the DNS answers, and logs the reason', async (t) => {
  const [only] = await plan(1);
  assert.ok(only);
  const dns = await useDnsServer(t, { [record]: 'fails' });
  const { log, lines } = linesOf();
  const started = start({ ...only, log } as StartOptions);
  await until('the failure is logged', () => lines.some(({ event }) => event === 'dns_failed'));
  dns.records = { [record]: [`localhost:${only.port}`] };
  await (await started).close();
  const sentences = lines.map(({ event, sentence }) => `${event}: ${sentence}`).join('\n');
  assert.match(
    sentences,
    /dns_failed: DNS lookup for _etcd-server\._tcp\.example\.com failed and will be retried/,
  );
  assert.match(
    sentences,
    /dns_answered: discovered members from the SRV records for .*: localhost:/,
  );
});

test('records that do not fit a member are refused with the name of the record', async (t) => {
  const [only] = await plan(1);
  assert.ok(only);
  const own = `localhost:${only.port}`;
  const dns = await useDnsServer(t, {});
  const refusals: [readonly string[] | undefined, RegExp][] = [
    [undefined, /no SRV records found for _etcd-server\._tcp\.example\.com\. Create one/],
    [[], /no SRV records found for _etcd-server\._tcp\.example\.com\. Create one/],
    [[own, '.:0'], /_etcd-server\._tcp\.example\.com is missing its host name or port/],
    [
      ['localhost:1'],
      /none of the SRV records for .* matches this member: .* set --peer-advertise/,
    ],
    [[own, 'b:1', 'c:1', 'd:1', 'e:1', 'f:1'], /example\.com lists 6 members/],
  ];
  for (const [entries, expected] of refusals) {
    dns.records = entries === undefined ? {} : { [record]: entries };
    await assert.rejects(start(only), expected);
  }
  await assert.rejects(
    start({ ...only, discoverySrvName: 'blue' }),
    /_etcd-server-blue\._tcp\.example\.com/,
  );
  await assert.rejects(
    start({ ...only, initialCluster: `m0=${own}` }),
    /discoverySrv and initialCluster are mutually exclusive/,
  );
});
