import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { describe, test } from 'node:test';
import { freePortRun } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';

/** Members start faster with small log segments. They inherit this environment. */
const variables = { LOCKSTEP_WAL_SEGMENT_BYTES: '1048576' };

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

describe('lockstep dev', { concurrency: 2 }, () => {
  test('starts three members, restarts a killed member, and stops all members on Ctrl-C', async (t) => {
    const base = await freePortRun(6);
    const dev = new Program(['dev', '--members', '3', '--base-port', String(base)], { variables });
    t.after(async () => {
      // The members stop when their parent exits.
      dev.kill('SIGKILL');
      await dev.exited;
    });
    await dev.said(/The cluster is up/);
    const endpoints = [0, 2, 4].map((offset) => `127.0.0.1:${base + offset}`);
    assert.match(dev.stdout, new RegExp(`export LOCKSTEP_ENDPOINTS=${endpoints.join(',')}`));
    const [, dataDir = ''] = await dev.said(/data in (\S+) \(removed on exit\)/);
    const pids = () =>
      [...dev.stdout.matchAll(/^ {2}([abc]) .* pid (\d+)/gm)].map(([, name, pid]) => ({
        name,
        pid: Number(pid),
      }));
    assert.deepEqual(
      pids()
        .map(({ name }) => name)
        .sort(),
      ['a', 'b', 'c'],
    );

    const to = ['--endpoints', endpoints.join(',')];
    await until(
      'the cluster has a leader',
      async () => (await http(endpoints[0] ?? '', '/readyz')).status === 200,
    );
    assert.deepEqual(await lockstep(['put', 'hello', 'etcd', ...to]), {
      code: 0,
      stdout: 'OK\n',
      stderr: '',
    });

    const victim = pids().find(({ name }) => name === 'b');
    assert(victim !== undefined);
    process.kill(victim.pid, 'SIGKILL');
    await dev.said(/member b exited \(signal SIGKILL\); restarting it in 1 s/);
    const two = await lockstep(['get', 'hello', ...to]);
    assert.deepEqual(two, { code: 0, stdout: 'hello\netcd\n', stderr: '' });
    await until('b runs again', () => pids().length === 4, { describe: () => dev.describe() });
    const again = endpoints[1] ?? '';
    await until('b is ready', async () => (await http(again, '/readyz')).status === 200);
    assert.equal((await http(again, '/v1/kv/hello')).body, 'etcd');

    dev.kill('SIGINT');
    assert.deepEqual(await dev.ended(), { code: 0, signal: null }, dev.describe());
    assert.match(dev.stdout, /Stopping all members\./);
    assert.deepEqual(
      pids().filter(({ pid }) => isAlive(pid)),
      [],
      'no member still runs',
    );
    assert.equal(existsSync(dataDir), false, 'the temporary data is removed');
  });

  test('with --no-restart, the printed command starts a killed member again', async (t) => {
    const base = await freePortRun(6);
    const flags = ['--base-port', String(base), '--data-dir', "a cluster's data", '--no-restart'];
    const directory = temporaryDirectory();
    const dev = new Program(['dev', ...flags], { variables, directory });
    t.after(async () => {
      dev.kill('SIGKILL');
      await dev.exited;
    });
    const [, kill = ''] = await dev.said(/^ {2}(kill .*the member stays down)$/m);
    const to = ['--endpoints', `127.0.0.1:${base}`];
    const put = await lockstep(['put', 'hello', 'world', ...to]);
    assert.deepEqual(put, { code: 0, stdout: 'OK\n', stderr: '' });
    execFileSync('sh', ['-c', kill]);

    const [, command = ''] = await dev.said(/member a exited .* to start it again:\n(.*)\n/);
    const again = new Program(['-c', `exec ${command}`], {
      executable: 'sh',
      variables,
      directory,
    });
    t.after(async () => {
      again.kill('SIGKILL');
      await again.exited;
    });
    const read = async () => (await http(`127.0.0.1:${base}`, '/v1/kv/hello')).body === 'world';
    await until('a answers again', read, { describe: () => again.describe() });
  });

  test('names a port that is in use, and leaves no member running', async (t) => {
    const base = await freePortRun(6);
    const first = new Program([
      'serve',
      '--listen',
      `127.0.0.1:${base + 4}`,
      '--data-dir',
      temporaryDirectory(),
    ]);
    t.after(async () => {
      first.kill('SIGKILL');
      await first.exited;
    });
    await first.serving;
    const { code, stderr } = await lockstep(['dev', '--base-port', String(base)], { variables });
    assert.equal(code, 1);
    assert.match(
      stderr,
      new RegExp(`every port from 127.0.0.1:${base} to 127.0.0.1:${base + 5}\\.`),
    );
    await assert.rejects(http(`127.0.0.1:${base}`, '/livez'), /ECONNREFUSED/);
  });
});
