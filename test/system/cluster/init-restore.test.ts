/** `lockstep member init --restore`, with whatever survived the loss of a cluster. */

import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { describe, test } from 'node:test';
import { decodeInvitation } from '../../../cli/src/cluster/setup/invitation.ts';
import { lockstep } from '../../support/command.ts';
import { listsMembers } from '../../support/network/stranger.ts';
import { write } from '../../support/processes/installed-package.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

import {
  add,
  asRoot,
  copySecrets,
  destroy,
  firstHost,
  type Host,
  newHost,
} from '../support/member-hosts.ts';
import { assertRefused, filesOf } from '../support/setup-host.ts';

async function backUp(host: Host): Promise<string> {
  await asRoot(host, 'put', 'color', 'blue');
  await asRoot(host, 'snapshot', 'save', host.path('backup.snap'));
  return host.path('backup.snap');
}

async function readColor({ address }: Host, ca: string, login: string): Promise<string> {
  const env = { LOCKSTEP_ENDPOINTS: address, LOCKSTEP_CACERT: ca, LOCKSTEP_USER: login };
  const { stdout, stderr } = await lockstep(['get', 'color', '--print-value-only'], { env });
  return `${stdout}${stderr}`;
}

const rootLogin = (host: Host) => `root:${filesOf(host)['root.password'].trim()}`;

describe('init --restore', { concurrency: 2 }, () => {
  test('the kept secrets and a backup bring back a store whose hosts are all lost', async (t) => {
    const [a, next, b] = [await firstHost(t), await newHost(t), await newHost(t)];
    await asRoot(a, 'put', 'color', 'blue');
    const backup = a.path('backup.snap');
    await asRoot(a, 'snapshot', 'save', backup);
    copySecrets(a, next);
    const restore = (file) => () => next.memberInit(next.address, file);
    await assertRefused(next, restore(backup), /is still responding.*invite/s);
    await destroy(a);
    await assertRefused(next, restore(undefined), /if other members are running.*init --restore/s);
    await assertRefused(next, restore(a.path('missing.snap')), /missing\.snap/);
    await next.interrupt('chown', restore(backup));
    await restore(backup)();
    await assertRefused(next, restore(backup), /already contains data/);
    appendFileSync(next.paths.member, 'log-level: info\n');
    const settings = readFileSync(next.paths.member, 'utf8');
    await destroy(next);
    rmSync(next.paths.data, { recursive: true });
    await next.memberInit(undefined, backup);
    assert.equal(readFileSync(next.paths.member, 'utf8'), settings);
    assert.match(await add(next, b), /2 voters/);
    assert.match(await asRoot(a, 'get', 'color', '--endpoints', b.address), /blue/);
  });

  test('a restore on the same hosts without their secrets locks out a leaked invitation', async (t) => {
    const [a, b] = [await firstHost(t), await newHost(t)];
    const { invitation } = await a.invite(b.address);
    await b.memberJoin(invitation);
    const { cert, key } = decodeInvitation(invitation).certificate;
    const [host, port] = a.address.split(':');
    const thief = { cert, key };
    assert.equal(await listsMembers(t, Number(port) + 1, host, thief), true);
    const backup = await backUp(a);
    for (const one of [a, b]) await one.stop('lockstep.service');
    for (const { paths } of [a, b]) {
      for (const folder of [paths.data, paths.settings]) rmSync(folder, { recursive: true });
      mkdirSync(paths.settings);
    }
    await a.memberInit(a.address, backup);
    assert.match(await add(a, b), /2 voters/);
    assert.match(await asRoot(a, 'get', 'color', '--endpoints', b.address), /blue/);
    assert.equal(await listsMembers(t, Number(port) + 1, host, thief), false);
  });

  test('a backup whose revision is ahead of the clock is restored', async (t) => {
    const [cluster, next] = [await startCluster(t, 1), await newHost(t)];
    const [{ address }] = cluster.members;
    const body = JSON.stringify({ revision: 2 ** 50, advance: true });
    const headers = { 'content-type': 'application/json' };
    await until('the revision is raised', async () => {
      return (await fetch(`http://${address}/v1/kv.compact`, { method: 'POST', headers, body })).ok;
    });
    const backup = next.path('backup.snap');
    await lockstep(['snapshot', 'save', backup, '--endpoints', address]);
    await cluster.kill();
    await next.memberInit(next.address, backup);
    const { header } = JSON.parse(await asRoot(next, 'put', 'color', 'blue', '--output', 'json'));
    assert.ok(header.revision > 2 ** 50 + 1e9, `revision ${header.revision}`);
  });

  test('a backup alone restores the keys and users, and hosts can be invited', async (t) => {
    const [a, next, b] = [await firstHost(t), await newHost(t), await newHost(t)];
    await a.invite(b.address);
    await asRoot(a, 'user', 'add', 'shop:secret');
    await asRoot(a, 'user', 'grant-role', 'shop', 'root');
    const backup = await backUp(a);
    await assertRefused(next, () => next.memberInit(next.address, backup), /is still responding/);
    await destroy(a);
    const { text, warnings } = await next.memberInit(next.address, backup);
    assert.match(String(warnings), RegExp(`must stay stopped.*${a.address}.*has a new CA`));
    assert.match(String(text), RegExp(`LOCKSTEP_ENDPOINTS=${next.address}`));
    assert.doesNotMatch(String(text), /agents/);
    assert.match(await add(next, b), /2 voters/);
    assert.equal(await readColor(b, next.paths.ca, 'shop:secret'), 'blue\n');
    assert.match(await readColor(b, next.paths.ca, rootLogin(a)), /password/);
  });

  test('an earlier restore at the old address prevents another, but an unrelated cluster does not', async (t) => {
    const [a, next] = [await firstHost(t), await newHost(t)];
    const backup = await backUp(a);
    await destroy(a);
    const [restored, unrelated] = [await newHost(t, a.address), await newHost(t, a.address)];
    await restored.memberInit(a.address, backup);
    await assertRefused(next, () => next.memberInit(next.address, backup), /is still responding/);
    await destroy(restored);
    // A cluster's ID is derived from its first member's name and address.
    const settings = filesOf(a)['member.yaml'].replaceAll(a.root, unrelated.root);
    write(unrelated.paths.settings, {
      'member.yaml': settings.replace(/^name: .*/m, 'name: other'),
    });
    await unrelated.memberInit(a.address);
    await next.memberInit(next.address, backup);
    assert.match(await asRoot(next, 'get', 'color'), /blue/);
  });

  test('surviving secrets are kept and still work', async (t) => {
    const a = await firstHost(t);
    const backup = await backUp(a);
    await destroy(a);
    const saved = filesOf(a);
    const restoreWith = async (files: Record<string, string>) => {
      const host = await newHost(t);
      write(host.paths.settings, files);
      await host.memberInit(host.address, backup);
      return host;
    };
    const only = (...names) => Object.fromEntries(names.map((name) => [name, saved[name]]));

    const secrets = only('ca-key.pem', 'member-key.pem', 'root.password');
    const withKeys = await restoreWith(secrets);
    assert.deepEqual(filesOf(withKeys), { ...filesOf(withKeys), ...secrets });
    assert.equal(await readColor(withKeys, a.paths.ca, rootLogin(a)), 'blue\n');

    const admin = saved['admin.env'].replace(/PASSWORD=.*/, 'PASSWORD=changed');
    const withAdmin = await restoreWith({ ...only('ca.pem', 'root.password'), 'admin.env': admin });
    assert.equal(await readColor(withAdmin, withAdmin.paths.ca, 'root:changed'), 'blue\n');
    assert.equal(filesOf(withAdmin)['ca.pem.old'], saved['ca.pem']);
    assert.equal(filesOf(withAdmin)['root.password'], saved['root.password']);

    for (const name of ['ca-key.pem', 'member-key.pem', 'admin.env']) {
      const host = await newHost(t);
      write(host.paths.settings, { [name]: 'unreadable' });
      await assertRefused(host, () => host.memberInit(host.address, backup), /move it aside/);
    }
  });

  test('a backup without authentication is never served without it', async (t) => {
    const [cluster, next] = [await startCluster(t, 1), await newHost(t)];
    const [env, backup] = [{ LOCKSTEP_ENDPOINTS: cluster.endpoints.join() }, next.path('b.snap')];
    await lockstep(['put', 'color', 'blue'], { env });
    await lockstep(['user', 'add', 'root', '--no-password'], { env });
    await lockstep(['snapshot', 'save', backup], { env });
    await assertRefused(next, () => next.memberInit(next.address, backup), /is still responding/);
    await (await cluster.leader()).leader.kill();
    assert.match(String((await next.memberInit(next.address, backup)).warnings), /is now enabled/);
    assert.equal(await readColor(next, next.paths.ca, rootLogin(next)), 'blue\n');
    assert.match(await readColor(next, next.paths.ca, ''), /authentication is enabled/);
  });

  test("an agent's host restores the store and rejoins it, but can't join an unrelated fleet", async (t) => {
    const [a, web, other] = [await firstHost(t), await newHost(t), await firstHost(t)];
    const options = { notify: false, group: 'app' };
    const { token } = await a.init(options);
    await asRoot(a, 'reboot', 'groups', 'set', 'app', '--soak', '1s');
    await web.join(token, web.pretence);
    const backup = await backUp(a);
    await destroy(a);
    const foreign = (await other.init(options)).token;
    await assertRefused(web, () => web.join(foreign), /belongs to the fleet at/);

    const { text } = await web.memberInit(web.address, backup);
    assert.match(
      String(text),
      /reboot init --no-notify --new-token --group app.*reboot join.*resume/,
    );
    assert.match(await asRoot(web, 'reboot', 'status'), /paused/);
    const renewed = await web.init({ ...options, newToken: true });
    const { json, warnings } = await web.join(renewed.token);
    assert.equal(json.isUp, true);
    assert.doesNotMatch(String(warnings), /previous agent options/);
  });
});
