/** Candidates whose user lacks a permission. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { Auth, Client, DeniedError } from '@lockstep/client';
import { Election, inspectElection } from '@lockstep/election';
import { openApis } from '../../../test/support/members/apis.ts';

async function securedStore(t) {
  const clients = [];
  t.after(() => Promise.all(clients.map((client) => client.close({ drainMs: 0 }))));
  const { apis } = await openApis(t);
  const clientOf = (name) => {
    const auth = name && { name, password: 'secret' };
    clients.push(new Client({ endpoints: apis.address, learnEndpoints: false, auth }));
    return clients.at(-1);
  };
  const open = new Auth(clientOf(undefined));
  await open.addUser('root', 'secret');
  await open.grantRole('root', 'root');
  await open.addRole('shop');
  await open.grantPermission('shop', 'readwrite', { prefix: 'report' });
  await open.addUser('shop', 'secret');
  await open.grantRole('shop', 'shop');
  await open.enable();
  return { root: clientOf('root'), shop: clientOf('shop') };
}

test('a waiting candidate outlasts a role that is missing for a while', async (t) => {
  const { root, shop } = await securedStore(t);
  const auth = new Auth(root);
  const leader = await new Election(root, 'report').campaign();
  const events = new EventEmitter();
  const refused = once(events, 'refused');
  const running = new Election(shop, 'report').run(() => {}, {
    onError: (error) => events.emit('refused', error),
  });
  while ((await inspectElection(root, 'report')).waiting.length === 0);
  for (let turn = 0; turn < 3; turn++) await shop.get('report');
  await auth.revokeRole('shop', 'shop');
  await leader.resign();
  const [error] = await Promise.race([refused, running]);
  assert.ok(error instanceof DeniedError, String(error));
  await auth.grantRole('shop', 'shop');
  for (const id of await root.leases.list()) await root.leases.revoke(id).catch(() => {});
  await running;
});

test('a candidate that lacks its permission from the start rejects', async (t) => {
  const { shop } = await securedStore(t);
  await assert.rejects(
    new Election(shop, 'billing').run(() => {}),
    DeniedError,
  );
});
