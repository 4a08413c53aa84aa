import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { lockstep } from '../../test/support/command.ts';
import { buildProgram } from '../src/program.ts';
import { pathOf } from '../src/shell/commands.ts';
import { exitCodes } from '../src/shell/failure.ts';
import { processIo } from '../src/shell/io.ts';

async function help(...words: string[]): Promise<string> {
  const { stdout, stderr, exitCode } = await lockstep(['help', ...words]);
  assert.deepEqual([stderr, exitCode], ['', 0]);
  return stdout.toString();
}

test('help exit-codes lists all exit codes', async () => {
  const codes = Object.values(exitCodes).map(String);
  const listed = [...(await help('exit-codes')).matchAll(/^ {2}(\d+) {2}\S/gm)];
  assert.deepEqual(
    listed.map(([, code]) => code),
    codes,
  );
});

test('help COMMAND prints the same as COMMAND --help', async () => {
  for (const words of [['put'], ['lease'], ['lease', 'grant'], ['endpoint', 'health'], []]) {
    const { stdout } = await lockstep([...words, '--help']);
    assert.equal(await help(...words), stdout.toString());
  }
});

test('help groups commands by task, and the help of each command lists the global options', async () => {
  const whole = await help();
  for (const part of [
    /^Read, write and watch keys:\n {2}put <key> \[value\] +write a key$/m,
    /^Manage the cluster:\n {2}endpoint /m,
    /^Examples:\n {2}# start a member; .*\n {2}lockstep serve\n {2}lockstep put hello world$/m,
    /LOCKSTEP_ENDPOINTS sets the endpoints/,
    /"lockstep help exit-codes"/,
  ]) {
    assert.match(whole, part);
  }
  const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)];
  for (const command of all(buildProgram(processIo).command).slice(1)) {
    const text = await help(...pathOf(command));
    assert.match(text, /^ {2}--timeout <duration> .* \(default 5s\)$/m, command.name());
    assert.ok(Math.max(...text.split('\n').map((line) => line.length)) <= 100, command.name());
  }
});

test('help environment lists the variables', async () => {
  const text = await help('environment');
  for (const name of ['LOCKSTEP_ENDPOINTS', 'LOCKSTEP_CONFIG', 'LOCKSTEP_DATA_DIR', 'NO_COLOR']) {
    assert.ok(text.includes(name), name);
  }
});
