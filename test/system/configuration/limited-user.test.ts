/** A user who is limited to one section of a document that root has imported. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { readVisibleShape } from '@lockstep/client/internal';
import { LiveDocument } from '@lockstep/config';
import { Export } from '../../../console/src/transfer/export.ts';
import { lockstep } from '../../support/command.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { MemberWithCli } from '../../support/members/member-with-cli.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';
import { warningsOf } from '../../support/warnings.ts';

async function withUsers(t, endpoints) {
  const [root, team] = ['root', 'team'].map(
    (name) => new Client({ endpoints, learnEndpoints: false, auth: { name, password: 'secret' } }),
  );
  t.after(() => Promise.all([root.close(), team.close()]));
  await using first = new Client({ endpoints, learnEndpoints: false });
  const auth = new Auth(first);
  for (const name of ['root', 'team']) {
    await auth.addRole(name);
    await auth.addUser(name, 'secret');
    await auth.grantRole(name, name);
    for (const prefix of ['config/web/', Buffer.from('\xfflockstep/', 'latin1')])
      await auth.grantPermission(name, 'readwrite', { prefix });
  }
  await auth.enable();
  async function run(user, words, input) {
    const env = { LOCKSTEP_ENDPOINTS: endpoints, LOCKSTEP_USER: `${user}:secret` };
    const outcome = await lockstep(words, { env, input });
    assert.equal(outcome.exitCode, 0, outcome.stderr);
    return outcome;
  }
  return {
    root,
    team,
    run,
    load: (user, folder, text, format = 'yaml') =>
      run(user, ['import', '-', folder, `--format=${format}`, '--merge', '--yes'], text),
    exported: async () => JSON.parse(`${(await run('root', ['export', 'config/'])).stdout}`),
    async settled(live) {
      await live.waitFor((await root.put('other', '')).header.revision, { timeoutMs: 30_000 });
      return live.value;
    },
  };
}

describe('at a member', () => {
  const member = new MemberWithCli();

  test('[W-107] the user reads and writes the same types as root, and sees no other names', async (t) => {
    const warnings = warningsOf(t);
    const { root, team, load, exported, settled } = await withUsers(
      t,
      member.env.LOCKSTEP_ENDPOINTS,
    );
    await load('root', 'config/', 'api: { 8443: "1" }');
    assert.equal((await readVisibleShape(team, 'config/')).shape, undefined);
    await load('root', 'config/', 'web: { debug: "false" }');
    const { text } = (await readVisibleShape(team, 'config/')).shape;
    assert.deepEqual(JSON.parse(text), { indent: '  ', shape: { web: { debug: 1 } } });
    assert.match((await readVisibleShape(root, 'config/')).shape.text, /8443/);
    await assert.rejects(readVisibleShape(team, 'config'), { code: 'invalid_params' });

    const live = await LiveDocument.open(team, 'config/web/');
    const pins = new Set();
    live.subscribe(() => pins.add(live.value.pin));
    await load('root', 'config/', 'web: { pin: "123456" }');
    assert.deepEqual(await settled(live), { debug: 'false', pin: '123456' });
    assert.ok(!pins.has(123456), 'a value arrives together with its type');
    await load('root', 'config/', 'web: { pin: 123456 }');
    assert.equal((await settled(live)).pin, 123456);

    // The visible part must never replace the whole shape, even if the user may write it.
    await new Auth(root).grantPermission('team', 'write', 'config/.lockstep-document');
    assert.equal((await load('team', 'config/web/', 'debug: false')).stderr, '');
    assert.deepEqual(await exported(), { api: { 8443: '1' }, web: { debug: false, pin: 123456 } });
    assert.deepEqual(warnings, []);

    live.close();
    await new Auth(root).revokePermission('team', { prefix: 'config/web/' });
    assert.equal((await readVisibleShape(team, 'config/')).shape, undefined);
  });
});

test('on etcd, the user is warned until it may read the types, and changes none by accident', async (t) => {
  const warnings = warningsOf(t);
  const { gateways } = await startGateways(t, { gateways: 1 });
  const { root, team, run, load, exported, settled } = await withUsers(t, gateways[0].address);
  await load('root', 'config/', 'web: { host: a }');
  assert.equal((await run('team', ['export', 'config/web/'])).stderr, '');
  await load('root', 'config/', 'web: { pin: "1" }');
  const warning = /cannot tell whether config\/web\/pin .* read config\/.lockstep-document/;
  const live = await LiveDocument.open(team, 'config/web/');
  assert.match(warnings.join(), warning);
  const file = [join(temporaryDirectory(), 'web.json'), '--format=json', '--nested', '--once'];
  assert.match((await run('team', ['files', 'config/web/', ...file])).stderr, warning);
  const env = { LOCKSTEP_ENDPOINTS: gateways[0].address, LOCKSTEP_USER: 'team:secret' };
  const rejected = await lockstep(['export', 'config/web/'], { env });
  assert.match(rejected.stderr, warning);
  assert.deepEqual([rejected.exitCode, `${rejected.stdout}`], [1, '']);
  assert.equal((await run('team', ['export', 'config/web/', '--format=env'])).stderr, '');
  const inConsole = new Export(team, 'config/web/', () => {});
  for (const format of ['env', 'json', 'env'] as const) {
    inConsole.choose({ format });
    await until('the export has been read', () => !inConsole.isReading);
    assert.equal(inConsole.file?.name, format === 'env' ? 'web.env' : undefined);
    assert.match(inConsole.fault ?? '', format === 'env' ? /^$/ : /annot tell whether/);
  }
  assert.match((await load('team', 'config/web/', 'pin: 1')).stderr, warning);
  await load('team', 'config/web/', 'pin=2', 'env');
  assert.deepEqual(await exported(), { web: { host: 'a', pin: '2' } });
  await new Auth(root).grantPermission('team', 'read', 'config/.lockstep-document');
  assert.deepEqual(await settled(live), { host: 'a', pin: '2' });
});
