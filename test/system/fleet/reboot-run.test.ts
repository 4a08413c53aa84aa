/** `lockstep reboot run` with real agents, processes and signals. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { Operator } from '@lockstep/reboot-coordinator';
import { StateDirectory } from '@lockstep/reboot-coordinator/internal/node';
import { Coordinator } from '../../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { lockstepScript } from '../../support/processes/built-command.ts';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

/** Runs until the test creates the file `end`, or removes the directory. */
const gated =
  'echo start >> log; echo started; while [ -e log ] && [ ! -e end ]; do sleep 0.05; done; echo end >> log';

const runCommand = './lockstep reboot run --state-dir state --';

async function assertExit(program, code, pattern) {
  assert.equal((await program.ended()).code, code, program.describe());
  assert.match(program.stderr, pattern);
}

describe('reboot run', { concurrency: 4 }, () => {
  const undo = [];
  const over = new AbortController();
  let [cluster, client, operator, coordinating] = [];
  before(async () => {
    cluster = await startCluster({ after: (run) => undo.push(run) }, 1);
    client = new Client({ endpoints: cluster.endpoints });
    operator = new Operator(client, { by: 'test' });
    coordinating = new Coordinator(client).run(over.signal);
  });
  after(async () => {
    over.abort();
    await coordinating;
    await client.close();
    for (const run of undo) await run();
  });

  async function startHost(t, id, group = id) {
    await operator.setGroup(group, { limit: { count: 1 }, soakMs: 0 });
    const directory = temporaryDirectory();
    writeFileSync(join(directory, 'log'), '');
    writeFileSync(join(directory, 'lockstep'), `#!/bin/sh\n${lockstepScript()}\n`, { mode: 0o755 });
    const words = [
      ...['reboot', 'agent', '--group', group, '--id', id, '--name', id, '--state-dir', 'state'],
      ...['--source', `file:${directory}/need`, '--reboot-command', 'echo reboot >> log'],
      ...['--drain', 'echo drain >> log', '--undrain', 'echo undrain >> log', '--no-member'],
      ...['--check', 'command:test ! -e broken', '--verify-within', '1s', '--no-coordinate'],
    ];
    const host = {
      directory,
      async start() {
        const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
        host.agent = new Program(words, { directory, variables });
        await host.agent.said(/started on/);
      },
      run: (script, ...options) =>
        new Program(
          ['reboot', 'run', '--state-dir', 'state', ...options, '--', 'sh', '-c', script],
          { directory, input: 'typed\n' },
        ),
      shell: (line) =>
        spawn('sh', ['-c', line], { cwd: directory, signal: t.signal }).on('error', () => {}),
      end: () => writeFileSync(join(directory, 'end'), ''),
      log: () => readFileSync(join(directory, 'log'), 'utf8').trim().replaceAll('\n', ' '),
      status: async () => (await operator.status()).hosts.find((one) => one.id === id),
    };
    t.after(() => host.agent.kill('SIGKILL'));
    await host.start();
    await host.agent.said(/the host is up/);
    return host;
  }

  test('runs the command between the drain and the undrain, and stores no argument', async (t) => {
    const host = await startHost(t, 'plain');
    const run = host.run('cat >> log; echo s3cret');
    await assertExit(run, 0, /running sh\n(.*\n)*.*healthy and back in service\n$/);
    assert.deepEqual([run.stdout, host.log()], ['s3cret\n', 'drain typed undrain']);
    const history = await operator.history({ host: 'plain' });
    assert.deepEqual(
      history.map(({ kind }) => kind),
      ['granted', 'draining', 'running', 'verifying', 'done'],
    );
    assert.doesNotMatch(JSON.stringify(history), /s3cret/);
  });

  test('a failed command cancels the waiting runs, and --wait or Ctrl-C runs nothing', async (t) => {
    const [first, second] = [await startHost(t, 'a', 'pair'), await startHost(t, 'b', 'pair')];
    const bad = first.run(`${gated}; exit 7`);
    await bad.said(/started/);
    const status = new Program(['reboot', 'status', '--endpoints', cluster.endpoints[0]]);
    await status.said(/draining \(running a command\) +a .* reboot run: sh \(/);
    await assertExit(second.run(gated, '--wait', '1s'), 121, /not run: no slot was granted/);
    const interrupted = second.run(gated);
    await interrupted.said(/waiting for a slot/);
    interrupted.kill('SIGINT');
    await assertExit(interrupted, 130, /not run: interrupted/);
    const waiting = second.run(gated);
    await waiting.said(/group "pair" has 1 of 1 slots in use/);
    first.end();
    await assertExit(bad, 7, /exited with code 7\n(.*\n)*.*back in service/);
    await assertExit(waiting, 125, /not run: a run failed on a/);
    assert.equal(second.log(), '');
  });

  test('a broken host is drained again, and takes its fix', async (t) => {
    const host = await startHost(t, 'broken');
    await assertExit(host.run('touch broken'), 122, /unhealthy and keeps its slot/);
    await until('it is drained', () => host.log() === 'drain undrain drain');
    await assertExit(host.run('rm broken'), 0, /back in service/);
    assert.equal((await host.status()).state, 'done');
  });

  test('the slot outlasts a killed CLI and a killed agent, until the command exits', async (t) => {
    const host = await startHost(t, 'killed');
    const run = host.run(gated);
    await run.said(/started/);
    for (const program of [run, host.agent]) program.kill('SIGKILL');
    await host.agent.ended();
    await host.start();
    // Longer than the agent takes to notice an exit.
    await sleep(6_000);
    assert.deepEqual([host.log(), (await host.status()).grant.isRunning], ['drain start', true]);
    host.end();
    await until('it is back', async () => (await host.status()).state === 'done');
    assert.equal(host.log(), 'drain start end undrain');
    await until(
      'its files are gone',
      () => readdirSync(join(host.directory, 'state/runs')).length === 1,
    );
  });

  test('the command keeps the controlling terminal, and a nested run is rejected', async (t) => {
    const { directory, log } = await startHost(t, 'terminal');
    const line = `${runCommand} sh -c 'echo > /dev/tty && ${runCommand} true; echo $? >> log'`;
    const terminal = new Program(['-qec', line, '/dev/null'], { executable: 'script', directory });
    assert.equal((await terminal.ended()).code, 0, terminal.describe());
    assert.match(terminal.stdout, /already inside "lockstep reboot run"/);
    assert.equal(log(), 'drain 125 undrain');
  });

  for (const [how, cancel, code] of [
    ['a hangup', (run) => run.kill('SIGHUP'), 129],
    ['a closed output', (run) => run.stderr.destroy(), 141],
  ]) {
    test(`after ${how}, a waiting command never starts`, async (t) => {
      const group = `canceled-${code}`;
      const [first, second] = [
        await startHost(t, `${group}-a`, group),
        await startHost(t, `${group}-b`, group),
      ];
      const holder = first.run(gated);
      await holder.said(/started/);
      const run = second.shell(`exec ${runCommand} sh -c '${gated}'`);
      await once(run.stderr, 'data');
      cancel(run);
      first.end();
      assert.deepEqual(await once(run, 'exit'), [code, null]);
      await until('the slot is free', async () => (await second.status()).grant === undefined);
      assert.doesNotMatch(second.log(), /start/);
      await assertExit(holder, 0, /back in service/);
    });
  }

  test('a command that has started outlasts a closed output until it writes to it', async (t) => {
    const host = await startHost(t, 'closed');
    const run = host.shell(`exec ${runCommand} sh -c '${gated}; echo more; echo last >> log'`);
    await once(run.stdout, 'data');
    for (const stream of [run.stdout, run.stderr]) stream.destroy();
    host.end();
    assert.deepEqual(await once(run, 'exit'), [141, null]);
    await until('it is back', async () => (await host.status()).state === 'done');
    assert.equal(host.log(), 'drain start end undrain');
  });

  for (const [how, prefix, log] of [
    ['ends the command', '', 'drain start undrain'],
    ['is ignored under nohup', 'nohup', 'drain start end undrain'],
  ]) {
    test(`closing the terminal ${how}`, async (t) => {
      const host = await startHost(t, `closing-${prefix}`);
      const line = `${prefix} ${runCommand} sh -c '${gated}'; true`;
      const terminal = new Program(['-qec', line, '/dev/null'], {
        executable: 'script',
        directory: host.directory,
      });
      await until('the command runs', () => host.log() === 'drain start');
      terminal.kill('SIGKILL');
      // Longer than a hangup takes to arrive.
      await sleep(3_000);
      host.end();
      await until('it is back', async () => (await host.status()).state === 'done');
      assert.equal(host.log(), log);
    });
  }

  test('output to a full disk cancels nothing', async (t) => {
    const host = await startHost(t, 'full');
    const run = host.shell(`${runCommand} sh -c 'echo ran >> log' </dev/null >/dev/full 2>&1`);
    assert.deepEqual([await once(run, 'exit'), host.log()], [[0, null], 'drain ran undrain']);
  });

  test('without a suitable agent or command, it says so and runs nothing', async (t) => {
    const directory = temporaryDirectory();
    const run = (...words) =>
      new Program(['reboot', 'run', '--state-dir', '.', ...words], { directory });
    await assertExit(run('--', 'touch', 'ran'), 125, /no reboot agent is running/);
    await assertExit(run('--', './missing'), 127, /was not found/);
    await assertExit(run('touch', 'ran'), 1, /specify a command after "--"/);
    // An older agent holds the state directory, but doesn't accept runs.
    const state = await StateDirectory.open(directory);
    t.after(() => state.close());
    await assertExit(run('--', 'touch', 'ran'), 125, /older than 1\.5/);
    assert.ok(!readdirSync(directory).includes('ran'));
  });
});
