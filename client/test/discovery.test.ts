import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import test from 'node:test';
import { Client, InvalidError, Maintenance } from '@lockstep/client';
import { openApis } from '../../test/support/members/apis.ts';
import { useDnsServer } from '../../test/support/network/dns-server.ts';
import { checkDomain } from '../src/platform/platform-browser.ts';

const record = '_etcd-client._tcp.example.com';
const endpoints = 'srv://example.com';

test('a client finds the members by SRV records', async (t) => {
  const { apis } = await openApis(t);
  const dns = await useDnsServer(t, {
    '_etcd-client-blue._tcp.example.com': [`localhost:${apis.port}`],
  });
  await using client = new Client({ endpoints: `${endpoints}/blue`, learnEndpoints: false });
  await client.put('a', '1');
  assert.equal(client.endpoint, `localhost:${apis.port}`);
  assert.deepEqual([...dns.queries].sort(), [
    '_etcd-client-blue._tcp.example.com',
    '_etcd-client-ssl-blue._tcp.example.com',
  ]);
});

test('a client follows changed records when no known endpoint answers', async (t) => {
  const { apis } = await openApis(t);
  const refusing = createServer((socket) => {
    dns.records = { [record]: [`localhost:${apis.port}`] };
    socket.destroy();
  });
  await new Promise<void>((resolve) => refusing.listen(0, '127.0.0.1', resolve));
  t.after(() => refusing.close());
  const { port } = refusing.address() as { port: number };
  const dns = await useDnsServer(t, { [record]: [`localhost:${port}`] });
  await using client = new Client({ endpoints });
  await client.put('a', '1');
  assert.equal(client.endpoint, `localhost:${apis.port}`);
});

test('the error of a client names the record that it needs', async (t) => {
  const dns = await useDnsServer(t, {});
  const failure = async (options = {}): Promise<string> => {
    await using client = new Client({ endpoints, callTimeoutMs: 300, ...options });
    const error = await client.ready().then(
      () => undefined,
      (thrown: Error) => thrown,
    );
    return error?.message ?? 'it connected';
  };
  assert.match(
    await failure(),
    /no SRV record found for _etcd-client\._tcp\.example\.com or _etcd-client-ssl\./,
  );
  assert.match(
    await failure({ tls: {} }),
    /no SRV record found for _etcd-client-ssl\._tcp\.example\.com; create/,
  );
  dns.records = { [record]: ['.:0'] };
  assert.match(
    await failure(),
    /SRV record for _etcd-client\._tcp\.example\.com is missing its hostname/,
  );
  dns.records = { [record]: 'fails' };
  assert.match(await failure(), /the DNS lookup for _etcd-client\._tcp\.example\.com failed/);
});

test('a domain is checked when the client is created, and refused in browsers', async (t) => {
  const dns = await useDnsServer(t, {});
  for (const wrong of ['srv:example.com', 'srv://', 'srv://example.com:2379', 'srv://a/b/c']) {
    assert.throws(() => new Client({ endpoints: wrong }), /use the form srv:\/\/example\.com/);
  }
  assert.throws(() => checkDomain(endpoints), /works only in Node/);
  await using client = new Client({ endpoints });
  await assert.rejects(new Maintenance(client).status('127.0.0.1:1'), InvalidError);
  assert.deepEqual(dns.queries, []);
});
