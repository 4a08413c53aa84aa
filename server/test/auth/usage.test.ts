import assert from 'node:assert/strict';
import { test } from 'node:test';
import { anyone } from '../../src/service/caller.ts';
import { AuthRig } from '../support/auth-rig.ts';

async function rigWith(keys: readonly string[]): Promise<AuthRig> {
  const rig = new AuthRig();
  for (const key of keys) await rig.call(anyone, 'kv.put', { key, value: 'v' });
  return rig;
}

async function usageOf(rig: AuthRig, user: string, under?: string) {
  const context = { caller: rig.as(user) };
  const { header: _, ...result } = await rig.api.call('maintenance.usage', { under }, context);
  return result;
}

test('[W-89] a user gets the figures of a store that holds only the readable keys', async () => {
  const readable = ['app/db/host', 'app/db/port', 'app/limit', 'zone/a'];
  const hidden = ['app/db0', 'app/limit2', 'app/secret/key', 'inbox/1', 'other/a', 'top'];
  const rig = (await rigWith([...readable, ...hidden]))
    .user('ada', ['read', 'app/db/', 'app/db0'], ['readwrite', 'app/limit'], ['read', 'z', '\0'])
    .enforce();
  rig.grant('ada', 'write', 'inbox/', 'inbox0');
  const alone = (await rigWith(readable)).enforce();
  for (const [under, partial] of [
    [undefined, true],
    ['app/', true],
    ['app/db/', false],
    ['app/db/h', false],
    ['zone/', false],
  ] as const) {
    const expected = { ...(await usageOf(alone, 'root', under)), partial };
    assert.deepEqual(await usageOf(rig, 'ada', under), expected, under);
  }
  for (const under of ['app/secret/', 'inbox/', 'missing/'])
    await assert.rejects(usageOf(rig, 'ada', under), { code: 'permission_denied' });
});

test('[W-103] usage is denied if a permission is revoked while the member counts', async () => {
  const rig = (await rigWith(['a/1', 'b/1']))
    .user('ada', ['read', 'a/', 'a0'], ['read', 'b/', 'b0'])
    .enforce();
  const run = rig.store.run.bind(rig.store);
  rig.store.run = (...call) => run(...call).finally(() => rig.revoke('ada', 'b/', 'b0'));
  await assert.rejects(usageOf(rig, 'ada'), { code: 'permission_denied' });
});

test('[W-89] long names are cut off, and counted separately', async () => {
  const long = 'k'.repeat(60_000);
  const rig = (await rigWith([`${long}1/a`, `${long}2/a`])).enforce();
  const { folders } = await usageOf(rig, 'root');
  const cut = long.slice(0, 1024);
  const row = [cut, cut, 1];
  assert.deepEqual(
    folders.map(({ folder, newestKey, keys }) => [folder, newestKey, keys]),
    [row, row],
  );
});
