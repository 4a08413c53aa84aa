import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { codeBlocks } from '../../lint/documents.ts';
import { files, read, root } from '../../lint/sources.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { http, until } from '../../support/processes/processes.ts';
import { assertShown, isShown } from './output.ts';
import { Shell } from './shell.ts';

/**
 * Every `sh` block of README.md and docs/ is run, and fails with its first command that fails. The
 * blocks of a page run in order, in a folder and on a member of their own, so a page needs no other
 * page. A command that runs until Ctrl-C is alone in its block. A block that needs anything else
 * (other hosts, systemctl, npm, a password prompt, an earlier state) has the language `console`:
 * see `manual/scenes.test.ts`.
 *
 * A block in the language `output` is what the block before it prints: see `manual/output.ts`. A
 * `ts` block with such an output is run too, until it has printed that many lines.
 */
const runsUntilStopped =
  /^(lockstep (serve|dev|watch|reboot serve)\b|lockstep files (?!.*--once)|lockstep get .*--watch|curl -N|lockstep (lock|semaphore acquire|elect) (?!.* -- ))/;

const pages = files
  .filter((file) => file === 'README.md' || /^docs\/.*\.md$/.test(file))
  .map((page) => ({
    page,
    blocks: codeBlocks(read(page))
      .map((block, at, all) => ({
        ...block,
        output: all[at + 1]?.language === 'output' ? all[at + 1].code : undefined,
      }))
      .filter(({ language, output }) => language === 'sh' || (language === 'ts' && output)),
  }))
  .filter(({ blocks }) => blocks.length > 0);

test('the search finds the blocks of known pages', () => {
  const found = pages.map(({ page }) => page);
  assert.ok(found.includes('docs/getting-started.md') && found.length >= 10, found.join(', '));
});

test('only pages with a test of their own show the output of a console block', () => {
  const showsOne = (page: string) =>
    codeBlocks(read(page)).some(
      ({ language }, at, all) => language === 'output' && !/^(sh|ts)$/.test(all[at - 1].language),
    );
  assert.deepEqual(files.filter((file) => file.endsWith('.md')).filter(showsOne), [
    'docs/operate/production.md',
    'docs/reboots/canaries.md',
    'docs/reboots/rolling-reboots.md',
  ]);
});

for (const { page, blocks } of pages) {
  test(`the commands of ${page} run`, async (t) => {
    const shell = await Shell.open(t);
    await shell.serveNewCluster('lockstep serve --data-dir ../member');
    mkdirSync(join(shell.folder, 'node_modules'));
    symlinkSync(root, join(shell.folder, 'node_modules/lockstep'));
    symlinkSync(join(root, 'node_modules/zod'), join(shell.folder, 'node_modules/zod'));
    for (const { language, code, output } of blocks) {
      if (language === 'ts') assertShown(await runProgram(shell, code, output), output);
      else if (runsUntilStopped.test(code.trim())) await runAndStop(shell, code.trim(), output);
      else if (output === undefined) await shell.run(code);
      else assertShown(await shell.run(code), shell.translate(output));
    }
  });
}

test('the practice restore is read in a shell that is set up for a cluster with TLS', async (t) => {
  const blocks = codeBlocks(read('docs/operate/backup.md'));
  const reading = blocks.find(({ code }) => code.includes('--endpoints 127.0.0.1:2379'));
  assert.ok(reading !== undefined, 'the page reads the restored keys');
  const shell = await Shell.open(t);
  await shell.serveNewCluster('lockstep serve --data-dir ../member');
  await shell.run(`export LOCKSTEP_CACERT=${new TestAuthority(t).caFile}\n${reading.code}`);
});

async function runProgram(shell: Shell, code: string, shown: string): Promise<string> {
  writeFileSync(join(shell.folder, 'program.mjs'), code);
  const running = shell.start(`'${process.execPath}' program.mjs`);
  const lines = new RegExp(`^(.*\n){${shown.split('\n').length - 1}}`);
  // On a busy machine, a job that is due every two seconds misses runs, and rightly says so.
  const printed = () => running.output().replace(/^\(node:\d+\) .*missed.*\n(\(Use .*\n)?/gim, '');
  await until(`the program has printed\n${shown}`, () => lines.test(printed()), running);
  await running.stop();
  return lines.exec(printed())[0];
}

/** @param shown how the output begins, after `config/color` was set to blue. */
async function runAndStop(shell: Shell, code: string, shown?: string): Promise<void> {
  // `serve` and `dev` must not use the default ports, which may be in use on this machine.
  const base = await freePortRun(6);
  const typed = code.replace(/^lockstep dev\b/, `lockstep dev --base-port ${base}`);
  const listen = code.startsWith('lockstep serve') ? { LOCKSTEP_LISTEN: `127.0.0.1:${base}` } : {};
  const running = shell.start(typed, listen);
  let changes = 0;
  await running.said(/./, () =>
    http(shell.translate('127.0.0.1:2379'), '/v1/kv/config/color', {
      method: 'PUT',
      body: shown === undefined ? `green ${++changes}` : 'blue',
    }),
  );
  if (shown !== undefined) {
    const begins = () => [shown, `${shown}...\n`].some((all) => isShown(running.output(), all));
    await until(`the output begins with\n${shown}`, begins, running);
  }
  assert.match(
    await running.stop(),
    code.startsWith('curl') ? /^(0|SIGINT)$/ : /^0$/,
    running.describe(),
  );
}
