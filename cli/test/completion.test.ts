import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import type { Command } from 'commander';
import { lockstep } from '../../test/support/command.ts';
import { isInstalled, withPrograms } from '../../test/support/processes/programs.ts';
import { pathOf } from '../src/framework/command-path.ts';
import { processIo } from '../src/framework/io.ts';
import { buildProgram } from '../src/program.ts';

async function script(shell: string): Promise<string> {
  const { stdout, exitCode } = await lockstep(['completion', shell]);
  assert.equal(exitCode, 0);
  return stdout.toString();
}

const withBash = withPrograms('bash');

/** Runs the script in bash. @returns the completions of the last word of each line. */
async function completed(lines: readonly (readonly string[])[]): Promise<string[][]> {
  const ask = lines.map((words) => {
    const quoted = words.map((word) => `'${word}'`).join(' ');
    return `COMP_WORDS=(${quoted}); COMP_CWORD=${words.length - 1}; COMPREPLY=(); "$complete"; echo "\${COMPREPLY[*]}"`;
  });
  const whole = `${await script('bash')}
complete=$(complete -p lockstep | sed 's/.* -F \\([^ ]*\\) .*/\\1/')
${ask.join('\n')}`;
  const { stdout, stderr, status } = spawnSync('bash', ['--norc'], {
    input: whole,
    encoding: 'utf8',
  });
  assert.deepEqual([stderr, status], ['', 0]);
  return stdout
    .trimEnd()
    .split('\n')
    .map((line) => line.split(' ').filter((word) => word !== ''));
}

test(
  'the bash script completes commands, options, option values, files and programs',
  withBash,
  async () => {
    const rows: readonly (readonly [line: readonly string[], words: readonly string[]])[] = [
      [['lockstep', 'mo'], ['move-leader']],
      [
        ['lockstep', 'lease', ''],
        ['grant', 'keep-alive', 'timetolive', 'list', 'revoke'],
      ],
      [['lockstep', 'lease', 'gr'], ['grant']],
      [['lockstep', 'lease', 'grant', '10', '--i'], ['--id']],
      [['lockstep', 'get', 'a', '--pre'], ['--prefix']],
      [['lockstep', 'put', 'a', '--pre'], ['--prev-kv']],
      [['lockstep', 'get', '--time'], ['--timeout']],
      // The value of an option is not a command.
      [['lockstep', '--endpoints', 'lease', 'pu'], ['put']],
      [['lockstep', 'lease', 'grant', '--id', 'x', '--endpoints', 'y', '--i'], ['--id']],
      [['lockstep', '--endpoints', '=', 'lease', 'pu'], ['put']],
      // The word after an option without a value is.
      [['lockstep', '--help', 'lease', 'gr'], ['grant']],
      [
        ['lockstep', '-w', ''],
        ['simple', 'json', 'table'],
      ],
      [['lockstep', 'status', '--output', '=', 'j'], ['json']],
      [
        ['lockstep', 'status', '--output', '='],
        ['simple', 'json', 'table'],
      ],
      [['lockstep', '--output', '=', 'json', 'stat'], ['status']],
      [['lockstep', 'watch', 'a', '--filter', 'nod'], ['nodelete']],
      [
        ['lockstep', 'get', 'a', '--consistency', ''],
        ['l', 's'],
      ],
      [['lockstep', 'get', 'a', '--limit', ''], []],
      [
        ['lockstep', 'completion', ''],
        ['bash', 'zsh', 'fish'],
      ],
      [['lockstep', 'help', 'exit'], ['exit-codes']],
      [['lockstep', 'help', 'comm'], ['commands']],
      [['lockstep', 'serve', '--config', '/etc/passw'], ['/etc/passwd']],
      [['lockstep', 'put', '--', '--'], []],
    ];
    const found = await completed(rows.map(([line]) => line));
    for (const [at, [line, words]] of rows.entries()) {
      const unique = [...new Set(found[at] ?? [])].filter((word) => !/passwd[^ ]/.test(word));
      assert.deepEqual(unique, words, line.join(' '));
    }
    const [commands = []] = await completed([['lockstep', 'watch', 'a', '--', 'ech']]);
    assert.ok(commands.includes('echo'));
  },
);

test(
  'the bash script completes every command and flag, including those that the short help omits',
  withBash,
  async () => {
    const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)];
    const commands = all(buildProgram(processIo).command);
    const after = (word: string): Promise<string[][]> =>
      completed(commands.map((command) => ['lockstep', ...pathOf(command), word]));
    const [words, flags] = [await after(''), await after('--')];
    const missing = commands.flatMap((command, at) => {
      const offered = [...(words[at] ?? []), ...(flags[at] ?? [])];
      const options = command.options.filter(({ hidden }) => !hidden).map(({ long = '' }) => long);
      return [...command.commands.map((command) => command.name()), ...options, '--endpoints']
        .filter((word) => !offered.includes(word))
        .map((word) => [...pathOf(command), word].join(' '));
    });
    assert.deepEqual(missing, []);
  },
);

test('the completion scripts contain all commands and options', async () => {
  const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)];
  const commands = all(buildProgram(processIo).command);
  assert.ok(commands.length > 20);
  for (const shell of ['bash', 'zsh', 'fish']) {
    const text = await script(shell);
    for (const command of commands) {
      assert.ok(text.includes(pathOf(command).join(' ')), `${shell}: ${command.name()}`);
      for (const { long } of command.options) {
        const flag = shell === 'fish' ? `-l ${long?.slice(2)} ` : long;
        assert.ok(text.includes(flag ?? ''), `${shell}: ${command.name()} ${long}`);
      }
    }
  }
});

test('the completion scripts are valid in each installed shell', withBash, async () => {
  const installed = ['bash', 'zsh', 'fish'].filter(isInstalled);
  assert.ok(installed.includes('bash'));
  for (const shell of installed) {
    const { stderr, status } = spawnSync(shell, ['-n'], {
      input: await script(shell),
      encoding: 'utf8',
    });
    assert.deepEqual([stderr, status], ['', 0], shell);
  }
});
