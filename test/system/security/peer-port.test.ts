/** An open peer port stops only what is being created. Existing members start and raise an alert. */
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { describe, test } from 'node:test';
import { listsMembers } from '../../support/network/stranger.ts';
import { http, lockstep, until } from '../../support/processes/processes.ts';
import {
  MemberProcess,
  planMembers,
  serveArguments,
} from '../../support/processes/real-cluster.ts';
import { Server } from '../../support/processes/server.ts';

const password = { ETCD_ROOT_PASSWORD: 'secret' };
const remedies =
  /peer port 0\.0\.0\.0:\d+ .* Use peer TLS .* set --peer-listen to http:\/\/0\.0\.0\.0:\d+/;

/** Returns the plan with its peer port on all addresses. */
function onNetwork(plan, scheme = '', variables = {}) {
  const listen = plan.peerAddress.replace('127.0.0.1', `${scheme}0.0.0.0`);
  return { ...plan, variables, flags: [...plan.flags, '--peer-listen', listen] };
}

async function run(t, plan) {
  const member = new MemberProcess(plan);
  t.after(() => member.kill());
  await member.run();
  return member;
}

const cli = ({ address }, line, input) =>
  lockstep([...line.split(' '), '--endpoints', address, '--user', 'root:secret'], { input });

async function succeeds(member, line, input) {
  const { code, stdout, stderr } = await cli(member, line, input);
  assert.equal(code, 0, stderr);
  return stdout;
}

async function isAlerting({ address }) {
  const { body } = await http(address, '/metrics');
  return /^lockstep_peer_port_exposed (\d)$/m.exec(body)[1] === '1';
}

describe('an open peer port', { concurrency: 2 }, () => {
  test('stops a new cluster with a password before it creates any data, also in --check', async () => {
    const plan = onNetwork((await planMembers(3))[0]);
    for (const more of [[], ['--check']]) {
      const args = [...serveArguments(plan), ...more];
      const { code, stderr } = await lockstep(args, { variables: password });
      assert.equal(code, 1);
      assert.match(stderr, remedies);
    }
    assert.equal(existsSync(`${plan.dataDir}/identity.json`), false);
  });

  test('stops the first auth enable, but never a later one', async (t) => {
    const [plan] = await planMembers(1);
    const first = await run(t, onNetwork(plan));
    await succeeds(first, 'user add root', 'other');
    await succeeds(first, 'user passwd root', 'secret');
    const refused = await cli(first, 'auth enable');
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, remedies);
    assert.equal(await isAlerting(first), false);
    await first.stop();

    const trusted = await run(t, onNetwork(plan, 'http://'));
    await succeeds(trusted, 'auth enable');
    assert.equal(await isAlerting(trusted), false);
    await trusted.stop();

    const open = await run(t, onNetwork(plan));
    assert.equal(await isAlerting(open), true);
    await open.program.said(/"level":"error".*"event":"peer_port_exposed"/);
    assert.match((await cli(open, 'status')).stderr, /can act as a member/);
    await succeeds(open, 'auth disable');
    assert.equal(await isAlerting(open), false);
    await open.stop();
    await open.run();
    await succeeds(open, 'auth enable');
    assert.equal(await isAlerting(open), true);
  });

  test('lets a member join or be replaced, and member add passes on an http:// URL', async (t) => {
    const [a, b, c, d] = await planMembers(4);
    const initialCluster = a.initialCluster.replace(/,d=.*/, '');
    const founders = [a, b, c].map((plan) => ({ ...plan, initialCluster }));
    const [first, , last] = await Promise.all(
      founders.map((plan) => run(t, onNetwork(plan, 'http://', password))),
    );
    await last.kill();
    rmSync(c.dataDir, { recursive: true });
    await succeeds(first, 'member replace c');
    const replacement = await run(t, onNetwork(founders[2], '', password));
    assert.equal(await isAlerting(replacement), true);

    const printed = await succeeds(first, `member add d --peer-address ${d.peerAddress}`);
    assert.ok(printed.includes(`LOCKSTEP_PEER_LISTEN="http://${d.peerAddress}"`), printed);
    const joining = { ...password, LOCKSTEP_INITIAL_CLUSTER_STATE: 'existing' };
    const joined = await run(t, onNetwork(d, '', joining));
    await joined.stop();
    await joined.run();
    assert.deepEqual([await isAlerting(joined), await isAlerting(first)], [true, false]);
  });

  test('without a setting, stays open after auth disable, and for the former peers of a restored member', async (t) => {
    const [{ clientAddress: address, peerAddress, dataDir }] = await planMembers(1);
    const port = Number(peerAddress.split(':')[1]);
    const args = ['serve', '--data-dir', dataDir, '--listen', `0.0.0.0:${port - 1}`];
    const member = new Server({ name: 'a', address, args });
    t.after(() => member.kill());
    await member.run();
    await succeeds(member, 'user add root', 'secret');
    for (const line of [`snapshot save ${dataDir}.snap`, 'auth enable', 'auth disable'])
      await succeeds(member, line);
    await member.kill();
    await member.run();
    assert.deepEqual([await listsMembers(t, port), await isAlerting(member)], [true, false]);
    await member.kill();
    rmSync(dataDir, { recursive: true });
    const restore = ['snapshot', 'restore', `${dataDir}.snap`, '--data-dir', dataDir];
    assert.equal((await lockstep(restore)).code, 0);
    await member.run();
    await succeeds(member, 'auth enable');
    assert.deepEqual([await listsMembers(t, port), await isAlerting(member)], [true, true]);
  });

  test('without a setting, stays open for the peers that the log adds after auth enable', async (t) => {
    const [{ clientAddress: address, peerAddress, dataDir }] = await planMembers(1);
    const port = Number(peerAddress.split(':')[1]);
    const serve = async (...flags) => {
      const listen = address.replace('127.0.0.1', '0.0.0.0');
      const args = ['serve', '--data-dir', dataDir, '--listen', listen, ...flags];
      const member = new Server({ name: 'a', address, args });
      t.after(() => member.kill());
      await member.run();
      return member;
    };
    const alone = await serve();
    await succeeds(alone, 'user add root', 'secret');
    await succeeds(alone, 'auth enable');
    const add = 'member add b --peer-address 127.0.0.1:1 --learner';
    assert.match((await cli(alone, add)).stderr, /bound to loopback.* --peer-listen http:\/\//);
    await alone.kill();
    await alone.run();
    await until('the port closes', async () => !(await listsMembers(t, port)));
    assert.equal(await isAlerting(alone), false);
    await alone.kill();

    const founder = await serve('--peer-listen', `http://0.0.0.0:${port}`);
    await succeeds(founder, add);
    await founder.kill();
    await alone.run();
    assert.deepEqual([await listsMembers(t, port), await isAlerting(alone)], [true, true]);
  });
});
