import assert from 'node:assert/strict';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { builtCommand } from '../../support/processes/built-command.ts';
import {
  lockstep,
  Program,
  type ProgramOptions,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import {
  MemberProcess,
  planMembers,
  type RealCluster,
  startCluster,
} from '../../support/processes/real-cluster.ts';

/**
 * Touches the file $BEAT every 50 ms, for at most a minute in case a failed test does not stop it.
 */
const live = 'for _ in $(seq 1200); do : > "$BEAT"; sleep 0.05; done';
/** Prints a line on SIGTERM and continues. Its child ignores SIGTERM. */
const stubborn = `trap "echo signaled" TERM; (trap "" TERM; ${live}) & echo "pid $$"; ${live}`;
/** Exits with 0 on SIGTERM and leaves a child that ignores SIGTERM. */
const polite = `trap "echo signaled; exit 0" TERM; (trap "" TERM; ${live}) & echo "pid $$"; ${live}`;

function startLock(cluster: RealCluster, args: readonly string[], options: ProgramOptions = {}) {
  const defaults = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(','), BEAT: '/dev/null' };
  const variables = { ...defaults, ...options.variables };
  return new Program(['lock', ...args], { ...options, variables });
}

async function pidOf(program: Program): Promise<number> {
  return Number((await program.said(/pid (\d+)/))[1]);
}

function isRunning(group: number): boolean {
  try {
    process.kill(-group, 0);
    return true;
  } catch {
    return false;
  }
}

function groupIsGone(group: number): Promise<true> {
  return until(`no process of group ${group} is left`, () => !isRunning(group) || undefined);
}

function untilOneWaits(client: Client, name: string): Promise<true> {
  const lock = new Mutex(client, name);
  return until(
    `one client waits for ${name}`,
    async () => (await lock.inspect()).waiting.length === 1,
  );
}

describe('lockstep lock', { concurrency: 3 }, () => {
  const undo: (() => Promise<void>)[] = [];
  let cluster: RealCluster;
  before(async () => {
    cluster = await startCluster({ after: (run) => undo.push(run) }, 1);
  });
  after(async () => {
    for (const run of undo) await run();
  });

  test('a command starts after the previous holder of its lock has exited', async () => {
    const show = 'date +"begin %s%N"; echo "token $LOCKSTEP_TOKEN"; sleep 0.5; date +"end %s%N"';
    const first = startLock(cluster, ['nightly', '--', 'sh', '-c', show]);
    await first.said(/begin/);
    const second = startLock(cluster, ['nightly', '--', 'sh', '-c', show]);
    assert.deepEqual([(await first.ended()).code, (await second.ended()).code], [0, 0]);
    const numberOf = ({ stdout }: Program, what: string): bigint =>
      BigInt(new RegExp(`${what} (\\d+)`).exec(stdout)?.[1] ?? 0);
    assert.ok(numberOf(second, 'begin') >= numberOf(first, 'end'), second.stdout + first.stdout);
    assert.ok(numberOf(second, 'token') > numberOf(first, 'token'));
    assert.deepEqual([first.stderr, second.stderr], ['', '']);
  });

  test('lockstep lock stops its command before the next holder starts, and exits with 122, if the store does not answer', async (t) => {
    const [plan = assert.fail()] = await planMembers(1);
    const proxy = await TcpProxy.start(plan.clientAddress);
    t.after(() => proxy.close());
    const member = new MemberProcess({ ...plan, flags: ['--advertise', proxy.address] });
    t.after(() => member.kill());
    await member.run();
    await using client = new Client({
      endpoints: plan.clientAddress,
      learnEndpoints: false,
    });
    const start = async (name: string, command: string, how: readonly string[]) => {
      const beat = join(temporaryDirectory(), 'beat');
      const args = [name, '--ttl', '8', ...how, '--', 'sh', '-c', command];
      const variables = { BEAT: beat, LOCKSTEP_ENDPOINTS: proxy.address };
      const program = startLock(cluster, args, { variables });
      const pid = await pidOf(program);
      const nextBeganAt = new Mutex(client, name).run(() => Date.now());
      await untilOneWaits(client, name);
      return { beat, program, pid, nextBeganAt };
    };
    const both = await Promise.all([
      start('away-stubborn', stubborn, ['--grace', '800ms']),
      start('away-polite', polite, []),
    ]);
    const awayAt = Date.now();
    proxy.silence();
    for (const { program, beat, pid, nextBeganAt } of both) {
      assert.deepEqual(await program.ended(), { code: 122, signal: null }, program.describe());
      assert.match(program.stdout, /signaled\n/);
      assert.match(
        program.stderr,
        /^lockstep: the lock was lost: .* not renewed in time; terminating the command/m,
      );
      await groupIsGone(pid);
      const lastRanAt = statSync(beat).mtimeMs;
      assert.ok(lastRanAt > awayAt + 500, `the command ended after ${lastRanAt - awayAt} ms`);
      const overlapMs = lastRanAt - (await nextBeganAt);
      assert.ok(overlapMs < 0, `the command ran beside the next holder for ${overlapMs} ms`);
    }
    // The grace period is shorter by the time that the timer was late.
    const graceMs = Number(/killed after (\d+) ms\)\n/.exec(both[0].program.stderr)?.[1]);
    assert.ok(graceMs <= 800, both[0].program.stderr);
  });

  test('lockstep lock kills its command immediately after a pause longer than the TTL', async () => {
    const stopped = startLock(cluster, ['stopped', '--ttl', '4', '--', 'sh', '-c', stubborn]);
    const pid = await pidOf(stopped);
    stopped.kill('SIGSTOP');
    await sleep(4_200);
    assert.ok(isRunning(pid));
    stopped.kill('SIGCONT');
    assert.equal((await stopped.ended()).code, 122, stopped.describe());
    assert.match(stopped.stderr, /the lock was lost: .*; killing the command\n$/);
    assert.doesNotMatch(stopped.stdout, /signaled/);
    await groupIsGone(pid);
  });

  test('lockstep lock stops the command if the key of the lock is deleted', async () => {
    const removed = startLock(cluster, ['removed', '--grace', '300ms', '--', 'sh', '-c', stubborn]);
    const pid = await pidOf(removed);
    const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
    const cleared = await lockstep(['del', 'removed/', '--prefix'], { variables });
    assert.deepEqual([cleared.code, cleared.stdout], [0, '0\n']);
    assert.match(cleared.stderr, /kept 1 queue entry .* "lockstep unlock NAME"/);
    const { stdout } = await lockstep(['get', 'removed/', '--prefix', '--keys-only'], {
      variables,
    });
    await lockstep(['del', stdout.trim()], { variables });
    assert.equal((await removed.ended()).code, 122, removed.describe());
    assert.match(removed.stderr, /removed\/.+ was deleted; terminating the command/);
    assert.match(removed.stdout, /signaled/);
    await groupIsGone(pid);
  });

  test('lockstep lock exits with the exit code of its command, or with 126 or 127 if the command cannot run', async () => {
    const rows = [
      [['sh', '-c', 'exit 7'], 7, /^$/],
      [['true'], 0, /^$/],
      [['sh', '-c', 'kill -9 $$'], 137, /^$/],
      [['/nowhere/program'], 127, /could not be run: "\/nowhere\/program" was not found\n$/],
      [[import.meta.dirname], 126, /could not be run: ".*" is not executable\n$/],
    ] as const;
    for (const [command, code, stderr] of rows) {
      const program = startLock(cluster, ['codes', '--', ...command]);
      assert.equal((await program.ended()).code, code, program.describe().slice(-500));
      assert.match(program.stderr, stderr);
    }
  });

  test('the command inherits the standard streams and gets the lock in its environment', async () => {
    const show = 'cat; echo "to stderr" >&2; echo "$LOCKSTEP_LOCK|$LOCKSTEP_LOCK_KEY|$OTHER"';
    const program = startLock(cluster, ['streams', '--', 'sh', '-c', show], {
      input: 'from stdin\n',
      variables: { OTHER: 'kept', LOCKSTEP_LOCK: 'of another lock' },
    });
    assert.equal((await program.ended()).code, 0);
    assert.match(program.stdout, /^from stdin\nstreams\|streams\/[0-9a-f]+\.mutex-[\w-]+\|kept\n$/);
    assert.equal(program.stderr, 'to stderr\n');
  });

  test('lockstep in the command uses the same endpoints', async () => {
    const endpoints = cluster.endpoints.join(',');
    const show = ['--', 'sh', '-c', 'echo "$LOCKSTEP_ENDPOINTS"'];
    for (const words of [
      ['lock', 'passed'],
      ['semaphore', 'acquire', 'passed', '--limit', '1'],
    ]) {
      const { stdout } = await lockstep([...words, '--endpoints', endpoints, ...show]);
      assert.equal(stdout, `${endpoints}\n`);
    }
  });

  test('the command gets each signal once, and the lock is released after the command exits', async () => {
    const directory = temporaryDirectory();
    for (const signal of ['SIGINT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
      const gate = join(directory, signal);
      const patient = `trap 'echo signaled; until [ -e ${gate} ]; do sleep 0.05; done; exit 5' INT HUP USR1 USR2
        echo "pid $$"; while :; do sleep 0.05; done`;
      const program = startLock(cluster, ['signals', '--', 'sh', '-c', patient]);
      await pidOf(program);
      program.kill(signal);
      await program.said(/signaled/);
      const tried = await startLock(cluster, ['signals', '--try', '--', 'true']).ended();
      assert.equal(tried.code, 121, 'the lock is held until the command has exited');
      writeFileSync(gate, '');
      assert.equal((await program.ended()).code, 5, program.describe());
      assert.equal(program.stdout.match(/signaled/g)?.length, 1);
      assert.equal((await startLock(cluster, ['signals', '--try', '--', 'true']).ended()).code, 0);
    }
  });

  test('a command keeps its lock after the stdout and stderr of lockstep are closed', async () => {
    const program = startLock(cluster, ['unheard', '--ttl', '4', '--', 'sh', '-c', stubborn]);
    const pid = await pidOf(program);
    program.deafen();
    program.kill('SIGTSTP'); // lockstep reports on stderr that it does not suspend.
    await sleep(4_500);
    const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
    const { stdout } = await lockstep(['inspect', 'lock', 'unheard'], { variables });
    assert.match(stdout, /is held by .* pid \d+/);
    assert.ok(isRunning(pid));
    process.kill(-pid, 'SIGKILL');
    assert.equal((await program.ended()).code, 137);
  });

  test('a transaction with the condition of the lock succeeds while the lock is held, and fails afterwards', async () => {
    const line = `printf '%s\\n' "create(\\"$LOCKSTEP_LOCK_KEY\\") = \\"$LOCKSTEP_TOKEN\\"" '' 'put report done' '' ''`;
    const write = `${line} | '${process.execPath}' '${builtCommand}' txn`;
    const held = startLock(cluster, [
      'guarded',
      '--',
      'sh',
      '-c',
      `${write}; env | grep ^LOCKSTEP_`,
    ]);
    assert.equal((await held.ended()).code, 0);
    assert.match(held.stdout, /^SUCCESS\n/);
    const variable = (name: string): string =>
      new RegExp(`^${name}=(.*)$`, 'm').exec(held.stdout)?.[1] ?? '';
    const condition = `create("${variable('LOCKSTEP_LOCK_KEY')}") = "${variable('LOCKSTEP_TOKEN')}"`;
    const late = await lockstep(['txn'], {
      input: [condition, '', 'put report late', '', '', ''].join('\n'),
      variables: { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') },
    });
    assert.match(late.stdout, /^FAILURE\n/, late.stderr);
  });
});
