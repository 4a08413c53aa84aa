import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { onLinux } from '../../../../test/support/processes/on-linux.ts';
import { otherBalancers, resolveName, whyOnlyBalancer } from './local-balancer.ts';
import { isListening } from './tcp-connections.ts';

const [own, other] = ['10.0.1.1', '10.0.1.2'];
const page = (name) => `http://${name}:8404/`;

for (const [what, groups, servers, isOnly] of [
  ['the page of a group', [[], [page(other)], [page(own)]], [other], true],
  [
    'a page with its name, which Debian gives a loopback address',
    [[page('web-1')]],
    [own, other],
    true,
  ],
  ['a page with its IPv6 address', [[page('[fd00::1]')]], [other], true],
  ['a page without addresses', [[page(own)]], [undefined], true],
  ['a page that refuses it', [[page(own)]], undefined, true],
  ['one of two pages', [[page(own), page(other)]], [own, other], false],
  ['a page that each host has', [[page('127.0.0.1')], [page('localhost')]], [other], false],
  ['a page of its own servers alone', [[page(own)]], [own, '127.0.0.1'], false],
]) {
  test(`a host with ${what} is ${isOnly ? '' : 'not '}the only balancer`, async (t) => {
    const rows = servers?.map((host) => ({ address: host && { host, port: 8080 } }));
    const network = {
      addresses: () => [own, 'fd00::1'],
      resolve: async (name) => (name === 'web-1' ? ['127.0.1.1'] : resolveName(name)),
      async read(url) {
        assert.notEqual(url, page(other));
        return rows ? { kind: 'read', rows } : { kind: 'unreadable', why: 'it answers 403' };
      },
    };
    const why = await whyOnlyBalancer(groups, network, t.signal);
    assert.equal(/take the site down.*lockstep reboot now/.test(why), isOnly);
  });
}

for (const [what, pages, answering, listens, expected] of [
  ['both work', [own, other], [own, other], true, { spares: 1, isUsed: true }],
  ['the other has stopped', [own, other], [own], true, { spares: 0, isUsed: true }],
  ['its own has stopped', [own, other], [], false, { spares: 0, isUsed: false }],
  ['its own page refuses it', [own, other], [other], true, { spares: 1, isUsed: true }],
  ['both run on it', [own, '[fd00::1]'], [own], true, { spares: 0, isUsed: false }],
  ['neither runs on it', [other, '10.0.1.3'], [], true, undefined],
]) {
  test(`a host reports a pair of load balancers correctly if ${what}`, async (t) => {
    const network = {
      addresses: () => [own, 'fd00::1'],
      resolve: async (name) => [name],
      isListening: async () => listens,
      read: async (url) => ({ kind: answering.map(page).includes(url) ? 'read' : 'unreadable' }),
    };
    const groups = [pages.map(page), pages.map(page).reverse()];
    const name = `load balancers at ${pages[0]}:8404, ${pages[1]}:8404`;
    const found = await otherBalancers(groups, network, t.signal);
    assert.deepEqual(found, expected ? [{ name, ...expected }] : []);
  });
}

test('a failing resolver prevents a reboot, unless another stats page runs elsewhere', async (t) => {
  const network = {
    addresses: () => [own],
    resolve: (name) =>
      name === 'lb' ? Promise.reject(new Error('getaddrinfo EAI_AGAIN lb')) : resolveName(name),
    read: () => assert.fail('no page is known to run here'),
  };
  const why = (...pages) => whyOnlyBalancer([pages], network, t.signal);
  assert.match(
    await why(page('lb')),
    /cannot determine whether it runs the only HAProxy: .*EAI_AGAIN lb;/,
  );
  assert.equal(await why(page('lb'), page(other)), undefined);
});

test(
  'an unknown name prevents the reboot of a host that listens on the stats page port',
  onLinux('/proc'),
  async (t) => {
    const server = createServer().listen({ host: '127.0.0.1', port: 0, signal: t.signal });
    await once(server, 'listening');
    const pages = [[`http://lb:${server.address().port}/`]];
    const network = { addresses: () => [own], resolve: async () => [], isListening };
    assert.match(
      await whyOnlyBalancer(pages, network, t.signal),
      /cannot determine .* cannot resolve lb; .*reboot now HOST$/,
    );
    await once(server.close(), 'close');
    assert.equal(await whyOnlyBalancer(pages, network, t.signal), undefined);
  },
);
