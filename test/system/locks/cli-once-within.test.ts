import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth, Client } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { CommandRuns } from '@lockstep/election/internal';
import { Mutex } from '@lockstep/locks';
import { type Running, startLockstep } from '../../support/command.ts';
import { MemberWithCli } from '../../support/members/member-with-cli.ts';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';

describe('a command under cron', () => {
  const member = new MemberWithCli();

  test('lock --once-within records the result of a stopped command after a stall of the store', async (t) => {
    const name = 'nightly';
    const proxy = await TcpProxy.start(member.env.LOCKSTEP_ENDPOINTS ?? '');
    t.after(() => proxy.close());
    const directory = mkdtempSync(join(tmpdir(), 'lockstep-once-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const up = join(directory, 'up');
    const command = [
      'sh',
      '-c',
      `trap 'exit 0' TERM; : > '${up}'; while :; do sleep 0.1 & wait; done`,
    ];
    const options = ['--endpoints', proxy.address, '--ttl', '60', '--once-within', '1m'];
    const running = startLockstep(['lock', name, ...options, '--', ...command]);
    while (!existsSync(up)) await sleep(20, undefined, { signal: t.signal });
    proxy.silence();
    running.stop('SIGTERM');
    await sleep(6_000);
    proxy.restore();
    const { exitCode, stderr } = await running.done;
    assert.deepEqual([exitCode, stderr], [0, '']);
    assert.match(
      (await member.at('jobs', name)).stdout.toString(),
      /succeeded +run 1.*signaled to stop/,
    );
  });

  /** Starts a command that exits with 3, while the store does not answer. */
  async function inOutage(t: TestContext, words: readonly string[]): Promise<[Running, TcpProxy]> {
    const proxy = await TcpProxy.start(member.env.LOCKSTEP_ENDPOINTS ?? '');
    t.after(() => proxy.close());
    proxy.silence();
    const options = ['--endpoints', proxy.address, '--timeout', '1s'];
    const line = [...words, ...options, '--', 'sh', '-c', 'exit 3'];
    return [startLockstep(line, { errorIsTerminal: true }), proxy];
  }

  for (const words of [
    ['lock', 'a', '--once-within', '10m'],
    ['lock', 'b', '--wait', '5m'],
    ['semaphore', 'acquire', 'c', '--limit', '1', '--wait', '5m'],
    ['elect', 'd', 'value', '--wait', '5m'],
  ]) {
    test(`${words.join(' ')} waits for a store that is down at the start`, async (t) => {
      const [running, proxy] = await inOutage(t, words);
      await running.said('no member is responding; still waiting');
      proxy.restore();
      assert.equal((await running.done).exitCode, 3);
    });
  }

  test('lock does not wait for the store beyond --once-within', async (t) => {
    const [running] = await inOutage(t, ['lock', 'e', '--once-within', '2s', '--wait', '1h']);
    const { exitCode, stderr } = await running.done;
    assert.equal(exitCode, 125);
    assert.match(stderr, /no member is responding.*the command was not run/s);
  });

  test('a host that gets the lock late skips a command whose start it has not seen', async () => {
    const lock = await new Mutex(member.client, 'g').acquire();
    const words = ['lock', 'g', '--once-within', '2s', '--', 'sh', '-c', 'exit 3'];
    const running = startLockstep(words, { env: member.env, errorIsTerminal: true });
    await running.said('waiting for');
    await new CommandRuns(member.client, 'g', 2_000).start(lock.token, 'other', {});
    await sleep(1_100);
    await lock.release();
    assert.equal((await running.done).exitCode, 0);
  });

  for (const [minutesAgo, isSkipped] of [
    [0, true],
    [9, true],
    [11, false],
  ]) {
    test(`a host that has waited for the store ${isSkipped ? 'skips' : 'runs'} a command that had started ${minutesAgo} of 10 minutes before`, async (t) => {
      const name = `f${minutesAgo}`;
      const words = ['lock', name, '--once-within', '10m'];
      const [running, proxy] = await inOutage(t, words);
      await running.said('no member is responding; still waiting');
      await member.at(...words, '--', 'true');
      await member.client.delete(`${name}.once/start`);
      const { value } = await member.client.get(`${name}.once/runs`);
      const earlier = value.replace(/\b\d{13}\b/g, (ms) => String(ms - minutesAgo * 60_000));
      await member.client.put(`${name}.once/runs`, earlier);
      proxy.restore();
      const { exitCode, stderr } = await running.done;
      assert.equal(exitCode, isSkipped ? 0 : 3);
      assert.equal(/another host already started it/.test(stderr), isSkipped, stderr);
    });
  }
});

describe('a waiting command', () => {
  const member = new MemberWithCli();

  test('outlasts a role that is missing for a while', async (t) => {
    const open = new Auth(member.client);
    await open.addRole('shop');
    await open.grantPermission('shop', 'readwrite', { prefix: 'shop/' });
    for (const name of ['root', 'shop']) {
      await open.addUser(name, 'secret');
      await open.grantRole(name, name);
    }
    await open.enable();
    const endpoints = member.env.LOCKSTEP_ENDPOINTS;
    const root = new Client({ endpoints, auth: { name: 'root', password: 'secret' } });
    t.after(() => root.close());
    const [lock, term] = [
      await new Mutex(root, 'shop/a').acquire(),
      await new Election(root, 'shop/b').campaign(),
    ];
    const options = ['--user', 'shop:secret', '--ttl', '4', '--', 'sh', '-c', 'exit 3'];
    const commands = [
      ['lock', 'shop/a', '--once-within', '1m'],
      ['elect', 'shop/b', 'value'],
    ].map((words) => startLockstep([...words, ...options], { env: member.env }));
    for (const prefix of ['shop/a/', 'shop/b/'])
      while ((await root.range({ prefix })).count < 2) await sleep(50);
    await sleep(1_000);
    await new Auth(root).revokeRole('shop', 'shop');
    await Promise.all(commands.map((command) => command.said('still waiting')));
    await new Auth(root).grantRole('shop', 'shop');
    await Promise.all([lock.release(), term.resign()]);
    for (const { done } of commands) assert.equal((await done).exitCode, 3, (await done).stderr);
  });
});
