/** `npm start` on a terminal, as the README begins. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePortRun } from '../../support/network/ports.ts';
import { run } from '../../support/processes/installed-package.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

test('a terminal shows sentences, the console and commands that work as they stand', async (t) => {
  const flags = `--listen 127.0.0.1:${await freePortRun(2)} --data-dir ${temporaryDirectory()}`;
  const command = `exec npm start --silent --no-progress -- ${flags}`;
  const terminal = spawn('script', ['--quiet', '--command', command, '/dev/null'], { cwd: root });
  // The member ends with its terminal.
  t.after(() => terminal.kill('SIGKILL'));
  let screen = '';
  terminal.stdout.setEncoding('utf8').on('data', (text: string) => {
    screen += text.replaceAll('\r', '');
  });
  await until('the greeting ends', () => / get hello.*\n/.test(screen), { describe: () => screen });

  const [, address = ''] = /^Console: (\S+)$/m.exec(screen) ?? [];
  assert.match(await (await fetch(address)).text(), /<title>Lockstep/);
  const suggested = screen.slice(screen.indexOf('In another shell:')).match(/^ {2}.*/gm) ?? [];
  assert.match(suggested[0] ?? '', /^ {2}\S*lockstep put hello world /);
  // npm has added folders to the PATH of this test, which another shell does not have.
  const PATH = process.env.PATH?.replace(/[^:]*node_modules[^:]*:/g, '');
  const { stdout } = await run('sh', ['-ec', suggested.join('\n')], { cwd: root, env: { PATH } });
  assert.equal(stdout, 'OK\nhello\nworld\n');

  terminal.stdin.write('\x03');
  await once(terminal, 'close');
  assert.match(screen, /^\d\d:\d\d:\d\d ready to serve client requests\n\nMember "default" is/m);
  assert.match(screen, /shutting down gracefully/);
  assert.doesNotMatch(screen, /[{}]|cluster version/);
});

test('a terminal shows a fatal error once', async () => {
  const command = `exec npm start --silent --no-progress -- --data-dir ${root}package.json`;
  const { stdout } = await run('script', ['--quiet', '--command', command, '/dev/null'], {
    cwd: root,
  });
  assert.equal(stdout.match(/cannot use the data directory/g)?.length, 1, stdout);
});
