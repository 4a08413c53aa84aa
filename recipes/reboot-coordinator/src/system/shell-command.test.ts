import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { onLinux } from '../../../../test/support/processes/on-linux.ts';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { failureOf, firstLine, runProgram, runShell } from './shell-command.ts';

const patient = { timeoutMs: 60_000 };

/** Returns the ids of processes that have this argument. Zombies have no arguments. */
function runningWith(word: string): string[] {
  return readdirSync('/proc').filter((pid) => {
    if (!/^\d+$/.test(pid)) return false;
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').includes(word);
    } catch {
      return false; // The process has exited in the meantime.
    }
  });
}

/** Returns a unique argument for `sleep`, by which its process can be found. */
let sleepers = 0;
const ownSleep = (): string => `${600 + ++sleepers}.${process.pid}`;

const linux = onLinux('/proc');

test('runShell returns the exit code and the output', async () => {
  const end = await runShell('echo one; echo two; echo wrong >&2; exit 3', patient);
  assert.equal(end.code, 3);
  assert.equal(end.output, 'one\ntwo\n');
  assert.equal(firstLine(end), 'one');
  assert.equal(failureOf(end), 'exit code 3: wrong');
});

test('failureOf includes standard output when standard error is empty', async () => {
  assert.equal(failureOf(await runShell('echo why; exit 1', patient)), 'exit code 1: why');
  assert.equal(failureOf(await runShell('exit 1', patient)), 'exit code 1');
});

test('runProgram resolves with the reason when the program cannot be started', async (t) => {
  const root = new FakeRoot(t);
  root.write('plain', 'text');
  const gone = await runProgram(['no-such-program'], patient);
  assert.deepEqual([gone.code, gone.how], [undefined, 'program "no-such-program" not found']);
  const plain = await runProgram([`${root.path}/plain`], patient);
  assert.equal(plain.how, `"${root.path}/plain" is not executable`);
  const zero = await runProgram(['echo', 'a\0b'], patient);
  assert.equal(zero.code, undefined);
  assert.match(zero.how, /null bytes/);
});

test('a command has no exit code when it is killed by a signal', async () => {
  const end = await runShell('kill -KILL $$', patient);
  assert.deepEqual([end.code, end.how], [undefined, 'signal SIGKILL']);
});

test('runShell returns only the first and the last 4 KiB of the output', async () => {
  const line = 'i=0; while [ $i -lt 40000 ]; do echo "line $i" >&2; i=$((i+1)); done; exit 1';
  const both = await runShell(`exec 3>&1; { ${line}; } 2>&1`, patient);
  assert.ok(both.output.startsWith('line 0\nline 1\n') && both.output.length === 4096);
  assert.ok(both.outputTail.endsWith('line 39999\n') && both.outputTail.length === 4096);
});

test('failureOf keeps the error that follows a long banner', async () => {
  const banner = Array(30)
    .fill('echo Checking if system is running on battery is skipped.')
    .join(';');
  const why = failureOf(await runShell(`${banner}; echo E: broken packages; exit 1`, patient));
  assert.match(why, /^exit code 1: ….{300,400}E: broken packages$/);
});

test('failureOf removes control characters from the output', async () => {
  const end = await runShell("printf 'a\\033[31mred\\tb\\nc' >&2; exit 1", patient);
  assert.equal(failureOf(end), 'exit code 1: a [31mred b c');
});

test('a command is terminated with all its child processes at the timeout', linux, async () => {
  const seconds = ownSleep();
  const line = `sleep ${seconds} & (sleep ${seconds}) & sleep ${seconds}`;
  const end = await runShell(line, { timeoutMs: 50 });
  assert.deepEqual([end.code, end.how], [undefined, 'timeout after 50 ms']);
  assert.deepEqual(runningWith(seconds), []);
});

test('a timeout beyond the 24 days of a timer lets the command finish', linux, async () => {
  assert.equal((await runShell('sleep 0.1', { timeoutMs: 2 ** 31 })).code, 0);
});

test('a process group that ignores SIGTERM is killed after the grace period', linux, async (t) => {
  const pipe = new FakeRoot(t).pipe('ready');
  const seconds = ownSleep();
  const controller = new AbortController();
  // Both shells ignore SIGTERM, since child processes inherit ignored signals. The inner shell
  // keeps `seconds` among its arguments for its whole life, whereas a process has no arguments for
  // a moment during `exec`.
  const child = `sh -c 'echo ready > "$1"; sleep "$0"; true' ${seconds} ${pipe}`;
  const line = `trap '' TERM; ${child} & wait; sleep ${seconds}`;
  const ended = runShell(line, { ...patient, graceMs: 50, signal: controller.signal });
  await readFile(pipe);
  assert.notDeepEqual(runningWith(seconds), [], 'it runs before');
  controller.abort();
  assert.equal((await ended).how, 'aborted');
  assert.deepEqual(runningWith(seconds), []);
});

test(
  'a child process that ignores SIGTERM is killed after its shell has exited',
  linux,
  async (t) => {
    const pipe = new FakeRoot(t).pipe('ready');
    const seconds = ownSleep();
    const controller = new AbortController();
    const line = `(trap '' TERM; echo ready > ${pipe}; sleep ${seconds}; true) & wait`;
    const ended = runShell(line, { ...patient, graceMs: 50, signal: controller.signal });
    await readFile(pipe);
    controller.abort();
    await ended;
    assert.deepEqual(runningWith(seconds), []);
  },
);

test('a terminated command can clean up, and has no exit code even when it exits with 0', async (t) => {
  const root = new FakeRoot(t);
  const pipe = root.pipe('ready');
  const controller = new AbortController();
  const line = `trap 'echo cleared > ${root.path}/cleared; exit 0' TERM; echo ready > ${pipe}; while :; do sleep 0.01; done`;
  const ended = runShell(line, { ...patient, signal: controller.signal });
  await readFile(pipe);
  controller.abort();
  const end = await ended;
  assert.deepEqual([end.code, end.how], [undefined, 'aborted']);
  assert.equal(root.read('cleared'), 'cleared\n');
});

test('a command is not started when the signal has already aborted', async (t) => {
  const root = new FakeRoot(t);
  root.program('touch-it', 'true');
  const end = await runProgram(['touch-it'], {
    ...patient,
    env: root.env,
    signal: AbortSignal.abort(),
  });
  assert.deepEqual([end.code, end.how], [undefined, 'aborted']);
  assert.throws(() => root.callsOf('touch-it'), /ENOENT/);
});

test('runShell resolves when the command exits, even if a background process still runs', async (t) => {
  const root = new FakeRoot(t);
  const end = await runShell(`sleep 60 & echo $! > ${root.path}/pid; echo left`, patient);
  process.kill(Number(root.read('pid')), 'SIGKILL');
  assert.deepEqual([end.code, end.output], [0, 'left\n']);
});

test('runProgram removes its timers and listeners', async () => {
  const before = process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
  const exits = process.listenerCount('exit');
  const ends = await Promise.all([
    runShell('exit 0', patient),
    runShell('sleep 60', { timeoutMs: 10 }),
    runProgram(['no-such-program'], patient),
  ]);
  assert.equal(ends.length, 3);
  const after = process.getActiveResourcesInfo();
  assert.equal(after.filter((name) => name === 'Timeout').length, before);
  assert.equal(process.listenerCount('exit'), exits);
});
