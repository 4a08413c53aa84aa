import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import type { MemberInfo } from '@lockstep/client/protocol';
import { freePorts } from '../../support/network/ports.ts';
import { lockstep, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import {
  MemberProcess,
  RealCluster,
  smallFiles,
  startCluster,
} from '../../support/processes/real-cluster.ts';
import { startLoad } from '../faults/load.ts';

async function member(endpoints: readonly string[], ...words: string[]): Promise<string> {
  const args = ['member', ...words, '--endpoints', endpoints.join(',')];
  const { code, stdout, stderr } = await lockstep(args);
  assert.deepEqual([code, stderr], [0, ''], words.join(' '));
  return stdout;
}

async function list(endpoints: readonly string[]): Promise<MemberInfo[]> {
  return JSON.parse(await member(endpoints, 'list', '-w', 'json'));
}

function settingsIn(printed: string): Record<string, string> {
  const rows = [...printed.matchAll(/^(LOCKSTEP_\w+)="(.*)"$/gm)];
  return Object.fromEntries(rows.map(([, name = '', value = '']) => [name, value]));
}

/**
 * Starts a member with an empty data directory and the settings that `member add` or
 * `member replace` printed.
 */
async function startPrinted(t: TestContext, printed: string): Promise<MemberProcess> {
  const variables = settingsIn(printed);
  const { LOCKSTEP_NAME: name = '', LOCKSTEP_PEER_LISTEN: peerAddress = '' } = variables;
  const [port] = await freePorts(1);
  const plan = {
    name,
    peerAddress,
    clientAddress: `127.0.0.1:${port}`,
    dataDir: join(temporaryDirectory(), name),
    initialCluster: variables.LOCKSTEP_INITIAL_CLUSTER ?? '',
    flags: [...smallFiles, '--initial-cluster-state', 'existing'],
  };
  const started = new MemberProcess(plan);
  t.after(() => started.kill());
  started.start();
  await started.program.serving;
  return started;
}

// Both tests mostly wait, so they run at the same time.
describe('membership changes of a real cluster', { concurrency: 2 }, () => {
  test('replacing members one by one under load fails no write', async (t) => {
    const founders = await startCluster(t, 3);
    const { leader } = await founders.leader();
    const [follower, stays] = founders.others(leader);
    assert(follower !== undefined && stays !== undefined);
    const endpoints = [stays.address];
    const load = await startLoad(t, founders, { clients: 20, rate: 500 });
    const added: MemberProcess[] = [];
    for (const [old, name] of [
      [follower, 'd'],
      [leader, 'e'],
    ] as const) {
      const [port] = await freePorts(1);
      const beganAt = performance.now();
      const at = ['--peer-address', `127.0.0.1:${port}`];
      const printed = await member(endpoints, 'replace', old.name, '--name', name, ...at);
      added.push(await startPrinted(t, printed));
      const { code } = await old.program.ended();
      assert.equal(code, 1, old.describe());
      assert.match(old.program.stderr, /was removed from the cluster.*lockstep member add/);
      await load.clientsGoOn(100);
      const what = old === leader ? 'the leader' : 'a follower';
      t.diagnostic(
        `${what} was replaced: at most ${Math.round(load.longestPauseMs(beganAt))} ms without a write`,
      );
      const members = await list(endpoints);
      assert.equal(members.length, 3);
      assert.deepEqual(
        members.filter(({ isLearner }) => isLearner),
        [],
      );
      assert.ok(members.some((one) => one.name === name));
    }
    await load.check(new RealCluster([stays, ...added]));
    assert.deepEqual(load.errors, []);
  });

  test('members started with the output of "member add" join the cluster and restart with the same settings', async (t) => {
    const founders = await startCluster(t, 1);
    const { endpoints } = founders;
    const [port, nextPort] = await freePorts(2);
    const at = (it?: number): string[] => ['--peer-address', `127.0.0.1:${it}`];
    const printed = await member(endpoints, 'add', 'b', ...at(port));
    assert.match(printed, /member b \(\d+\) added: it will join as a learner/);
    const b = await startPrinted(t, printed);
    await until('member b is a voter', async () =>
      (await list(endpoints)).every((one) => !one.isLearner),
    );
    assert.deepEqual(await b.stop(), { code: 0, signal: null });
    b.start();
    await b.ready();

    // The cluster does not expect a member at this address yet.
    const early = new Program([
      ...['serve', '--name', 'c', '--data-dir', join(temporaryDirectory(), 'c')],
      ...['--listen', '127.0.0.1:0', '--peer-listen', `127.0.0.1:${nextPort}`],
      ...['--join', founders.member(0).plan.peerAddress],
    ]);
    assert.equal((await early.ended()).code, 1);
    assert.match(
      early.stderr,
      /no member has been added with the address .*lockstep member add c --peer-address/,
    );

    const third = await member([b.address], 'add', 'c', ...at(nextPort), '--learner');
    assert.match(third, /it will remain a learner until you run "lockstep member promote c"/);
    const c = await startPrinted(t, third);
    await until('the learner has caught up', async () => {
      const { code } = await lockstep(['member', 'promote', 'c', '--endpoints', b.address]);
      return code === 0;
    });
    await c.ready();
    assert.match(await member(endpoints, 'remove', 'b'), /member b \(\d+\) removed/);
    assert.equal((await b.program.ended()).code, 1);
    const rest = await list([c.address]);
    assert.deepEqual(rest.map(({ name }) => name).sort(), ['a', 'c']);
  });
});
