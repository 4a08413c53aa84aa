/** `clients`, `readers` and `import --wait` across members, versions and gateways. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { z } from 'zod';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { releasedVersion } from '../../released/version.ts';
import { lockstep } from '../../support/command.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways, startLockstepGateways } from '../../support/gateways/gateways.ts';
import { until } from '../../support/processes/processes.ts';
import { smallFiles, startCluster } from '../../support/processes/real-cluster.ts';
import { warningsOf } from '../../support/warnings.ts';

const command = noHistory ? undefined : await releasedCommand();
const schema = z.object({ pool: z.number().max(50) });

function connect(t: TestContext, { address }, auth = undefined, Class = Client): Client {
  const client = new Class({ endpoints: address, learnEndpoints: false, auth });
  t.after(() => client.close({ drainMs: 0 }));
  return client;
}

async function run({ address }, words: string, input = '') {
  const options = { env: { LOCKSTEP_ENDPOINTS: address }, input };
  const { exitCode, stdout, stderr } = await lockstep(words.split(' '), options);
  return { exitCode, text: stdout + stderr };
}

const load = (at, pool: number, flags = '--wait') =>
  run(at, `import - app/ --format=json --yes ${flags}`, JSON.stringify({ pool }));

async function expect(running, exitCode: number, pattern: RegExp): Promise<void> {
  const outcome = await running;
  assert.equal(outcome.exitCode, exitCode, outcome.text);
  assert.match(outcome.text, pattern);
}

test('[W-109] any upgraded member answers for the cluster', { skip: noHistory }, async (t) => {
  warningsOf(t);
  const cluster = await startCluster(t, 3, smallFiles, command);
  await cluster.upgraded();
  const [a, b, c] = cluster.members;
  const upgrade = async (member) => {
    await member.stop();
    await member.run();
    await until('its links are up', async () => (await member.status()).unreachable === undefined);
  };
  await upgrade(a);
  await upgrade(b);
  await expect(load(c, 1), 6, /written at.*unconfirmed: .*a version before 3\.0/s);
  await expect(run(c, 'clients'), 1, /a version before 3\.0/);

  const released = await releasedVersion();
  const oldClient = connect(t, a, undefined, released.client.Client);
  await using _old = await released.config.LiveDocument.open(oldClient, 'app/');
  await using _atB = await LiveDocument.open(connect(t, b), 'app/', { schema });
  await using atC = await LiveDocument.open(connect(t, c), 'app/', { schema });
  await until('b answers', async () => /1 reader checked/.test((await run(a, 'readers app')).text));
  await expect(load(a, 2), 6, /1 of 1 reader up to date.*member c runs an older version/s);
  await expect(run(a, 'clients'), 0, /, pid \d+ .* b +websocket.*member c runs an older/s);
  await until('the reader at c has the change', () => atC.value.pool === 2);
  assert.doesNotMatch(a.program.stdout, /invalid frame/);

  await upgrade(c);
  await until('it is back', async () =>
    /2 readers checked/.test((await run(a, 'readers app')).text),
  );
  await expect(load(a, 3), 0, /2 of 2 readers up to date/);
  await expect(load(c, 99), 5, /2 readers rejected app\/pool/);

  // A member that hangs keeps its links open for a while.
  const leader = (await a.status()).leaderId;
  const silent = (await c.status()).header.memberId === leader ? b : c;
  silent.pause();
  await expect(
    load(a, 4),
    6,
    new RegExp(`1 of 1 reader.*member ${silent.name} did not respond`, 's'),
  );
});

test('[W-108] puts are checked from cluster version 8, also after a snapshot', async (t) => {
  const [old] = (await startCluster(t, 1, ['--cluster-version-max=7'])).members;
  await load(old, 1, '--delete');
  await expect(run(old, 'put app/pool 8o'), 0, /OK/);
  await expect(run(old, 'put .lockstep-schema/app/ {}'), 0, /OK/);
  await expect(run(old, 'lease grant 60 --id=1'), 0, /granted/);
  await expect(run(old, 'put app/pool 1 --lease=1'), 0, /OK/);

  const [member] = (await startCluster(t, 1, ['--snapshot-bytes-min=65536'])).members;
  await load(member, 1, '--delete');
  const client = connect(t, member);
  for (let count = 0; count < 20; count++) await client.put('other', 'x'.repeat(100_000));
  await until('it has a snapshot', () => member.program.stdout.includes('snapshot_saved'));
  await member.stop();
  await member.run();
  await expect(run(member, 'put app/pool 8o'), 1, /app\/pool is a number/);
});

test('[W-111] a member says that a gateway hides readers', async (t) => {
  const { cluster, gateways } = await startLockstepGateways(t, { members: 1, gateways: 1 });
  const [member] = cluster.members;
  await load(member, 1);
  await using _direct = await LiveDocument.open(connect(t, member), 'app/');
  await expect(load(member, 2), 0, /1 of 1 reader/);
  await using _behind = await LiveDocument.open(connect(t, gateways[0]), 'app/');
  await expect(load(member, 3), 6, /1 of 1 reader.*a gateway watches the folder/s);
  await expect(run(member, 'clients'), 0, /\ngateway or migration .* grpc /);
  await expect(load(gateways[0], 4), 6, /1 of 1 reader.*this endpoint is a gateway/s);
});

test("[W-111] a gateway to etcd applies etcd's permissions", { skip: noEtcd }, async (t) => {
  warningsOf(t);
  const [gateway] = (await startGateways(t, { gateways: 1 })).gateways;
  await load(gateway, 1);
  const auth = new Auth(connect(t, gateway));
  for (const [name, kind] of [['root'], ['service', 'read'], ['deploy', 'readwrite']]) {
    await auth.addRole(name);
    if (kind) await auth.grantPermission(name, kind, { prefix: 'app/' });
    await auth.grantPermission(name, 'readwrite', {
      prefix: Buffer.from('\xfflockstep/', 'latin1'),
    });
    await auth.addUser(name, 'secret');
    await auth.grantRole(name, name);
  }
  await auth.enable();
  const service = connect(t, gateway, { name: 'service', password: 'secret' });
  await using _ = await LiveDocument.open(service, 'app/', { schema });
  await expect(load(gateway, 99, '--wait --user=deploy:secret'), 5, /1 reader rejected app\/pool/);
  await expect(run(gateway, 'readers app --user=service:secret'), 1, /permission denied/);
  await expect(run(gateway, 'clients --user=deploy:secret'), 1, /permission denied/);
  await expect(run(gateway, 'clients'), 1, /user/);
  await expect(run(gateway, 'clients --user=root:secret'), 0, / service .*is a gateway/s);
});
