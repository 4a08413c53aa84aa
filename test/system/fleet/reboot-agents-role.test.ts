/**
 * Whatever the user of the join token writes, policies, webhooks and commands stay as they were.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Auth, Client, DeniedError } from '@lockstep/client';
import { Operator } from '@lockstep/reboot-coordinator';
import { conditionCheck, LinuxHost } from '@lockstep/reboot-coordinator/node';
import * as fc from 'fast-check';
import { setSharedAgentRole } from '../../../recipes/reboot-coordinator/src/coordinator/agent-role.ts';
import { runs } from '../../support/damage.ts';
import { gatewaysTo } from '../../support/gateways/gateways.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const role = 'reboot-agents';

async function grantAsVersion12(auth: Auth): Promise<void> {
  await auth.addRole(role);
  await auth.grantPermission(role, 'read', { key: 'reboot.', rangeEnd: 'reboot0' });
  for (const [key, rangeEnd] of [
    ['reboot.', 'reboot.webhook-secret'],
    ['reboot/', 'reboot/fleet'],
    ['reboot/guard', 'reboot0'],
  ])
    await auth.grantPermission(role, 'write', { key, rangeEnd });
  await auth.grantPermission(role, 'readwrite', {
    prefix: Uint8Array.from('\xfflockstep/', (one) => one.charCodeAt(0)),
  });
}

const places = {
  'a member': async (t) => (await startCluster(t, 1)).endpoints,
  'a gateway': async (t) => (await gatewaysTo(t, await places['a member'](t), 1)).endpoints,
};

async function start(t, create, makeRole) {
  const endpoints = await create(t);
  const [root, agent, open] = ['root', 'agent', undefined].map(
    (name) => new Client({ endpoints, auth: name && { name, password: 'secret' } }),
  );
  t.after(() => Promise.all([root, agent, open].map((client) => client.close())));
  const auth = new Auth(open);
  for (const name of ['root', 'agent']) await auth.addUser(name, 'secret');
  await makeRole(open);
  await auth.grantRole('root', 'root');
  await auth.grantRole('agent', role);
  await auth.enable();
  const operator = new Operator(root, { by: 'ann' });
  await operator.setGroup('web', { limit: { count: 1 } });
  await operator.setFleet({ limit: { count: 1 } });
  await operator.setWebhooks(['https://chat.example/hook']);
  return { root, agent, operator };
}

const roles = {
  'this version': setSharedAgentRole,
  'version 1.2': (client) => grantAsVersion12(new Auth(client)),
};
const evil = JSON.stringify({ limit: { count: 9 }, conditions: ['command:echo $LOCKSTEP_USER'] });
const targets = ['reboot/groups/web', 'reboot/groups/new', 'reboot/fleet', 'reboot.webhook-secret'];

const spelling = fc
  .tuple(fc.constantFrom(...targets), fc.array(fc.tuple(fc.nat(20), fc.nat(5)), { maxLength: 2 }))
  .map(([key, changes]) =>
    changes.reduce((text, [place, how]) => {
      const at = 6 + (place % (text.length - 6));
      const [one, hex] = [text[at], text.charCodeAt(at).toString(16)];
      const forms = [
        `%${hex}`,
        `%${hex.toUpperCase()}`,
        `%25${hex}`,
        one.toUpperCase(),
        `/${one}`,
        `hosts/../${one}`,
      ];
      return text.slice(0, at) + forms[how] + text.slice(at + 1);
    }, key),
  );

for (const [where, create] of Object.entries(places)) {
  describe(`at ${where}`, () => {
    for (const [version, makeRole] of Object.entries(roles)) {
      test(`the role of ${version} changes no policy and no webhook, under any spelling`, async (t) => {
        const { agent, operator } = await start(t, create, makeRole);
        const settings = async () => {
          const { policy, groups, blocks } = await operator.status();
          const all = [...(await operator.groups())];
          return { policy, groups, blocks, all, webhooks: await operator.webhooks() };
        };
        const before = await settings();
        const written: string[] = [];
        const write = fc.property(spelling, async (key) => {
          const value = key.includes('secret') ? '["https://evil.example/"]' : evil;
          const denied = (error) => assert.ok(error instanceof DeniedError, error);
          await agent.put(key, value).then(() => written.push(key), denied);
        });
        await fc.assert(write, {
          ...runs(150),
          examples: [['reboot/%67roups/web'], ['reboot/%66leet']],
        });
        assert.deepEqual(await settings(), before);
        assert.equal(written.includes('reboot/%67roups/web'), version === 'version 1.2');
      });
    }
  });
}

test('setting the role again narrows that of version 1.2, and keeps what an operator has added', async (t) => {
  const { root, agent } = await start(t, places['a member'], roles['version 1.2']);
  await new Auth(root).grantPermission(role, 'read', { prefix: 'apps/' });
  await new Auth(root).grantPermission(role, 'readwrite', 'reboot.webhook-secret');
  await setSharedAgentRole(root);
  for (const key of ['reboot/%66leet', 'reboot/later', 'reboot.later'])
    await assert.rejects(agent.put(key, ''), DeniedError, key);
  await agent.put('reboot/hosts/a', '');
  await agent.get('apps/a');
  await agent.delete('reboot.webhook-secret');
});

test('a command from a policy gets no login, and a command of the agent keeps it', async (t) => {
  const login = {
    LOCKSTEP_USER: 'root:secret',
    LOCKSTEP_PASSWORD: 'secret',
    LOCKSTEP_KEY: '/secret',
  };
  const env = { PATH: process.env.PATH, ...login };
  const allowed = { runsStoreCommands: true };
  const lacksLogin = 'command:! env | grep secret';
  assert.equal(await conditionCheck(undefined, env, allowed)([lacksLogin], t.signal), undefined);
  assert.deepEqual(await new LinuxHost({ env, ...allowed }).check([lacksLogin], t.signal), {
    isGreen: true,
  });
  assert.equal(
    (await new LinuxHost({ env, checks: [lacksLogin] }).check([], t.signal)).isGreen,
    false,
  );
});
