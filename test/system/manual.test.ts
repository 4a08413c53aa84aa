import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codeBlocks } from '../lint/documents.ts';
import { files, read } from '../lint/sources.ts';
import { TestAuthority } from '../support/certificates.ts';
import { freePortRun } from '../support/ports.ts';
import { http } from '../support/processes.ts';
import { Shell } from './manual/shell.ts';

/**
 * Every `sh` block of README.md and docs/ is run, and fails with its first command that fails. The blocks of a page
 * run in order, in a folder and on a member of their own, so a page needs no other page. A command that runs until
 * Ctrl-C is alone in its block. A block that needs anything else (other hosts, systemctl, npm, a password prompt, an
 * earlier state) has the language `console`: see `manual/scenes.test.ts`.
 */
const runsUntilStopped =
  /^(lockstep (serve|dev|watch|reboot serve)\b|lockstep files (?!.*--once)|lockstep get .*--watch|curl -N|lockstep (lock|semaphore acquire|elect) (?!.* -- ))/;

const pages = files
  .filter((file) => file === 'README.md' || /^docs\/.*\.md$/.test(file))
  .map((page) => ({
    page,
    blocks: codeBlocks(read(page)).filter(({ language }) => language === 'sh'),
  }))
  .filter(({ blocks }) => blocks.length > 0);

test('the search finds the blocks of known pages', () => {
  const found = pages.map(({ page }) => page);
  assert.ok(found.includes('docs/start.md') && found.length >= 10, found.join(', '));
});

for (const { page, blocks } of pages) {
  test(`the commands of ${page} run`, async (t) => {
    const shell = await Shell.open(t);
    await shell.serve('lockstep serve --data-dir ../member');
    for (const { code } of blocks) {
      if (runsUntilStopped.test(code.trim())) await runAndStop(shell, code.trim());
      else await shell.run(code);
    }
  });
}

test('the practice restore is read in a shell that is set up for a cluster with TLS', async (t) => {
  const blocks = codeBlocks(read('docs/operate/backup.md'));
  const reading = blocks.find(({ code }) => code.includes('--endpoints 127.0.0.1:2379'));
  assert.ok(reading !== undefined, 'the page reads the restored keys');
  const shell = await Shell.open(t);
  await shell.serve('lockstep serve --data-dir ../member');
  await shell.run(`export LOCKSTEP_CACERT=${new TestAuthority(t).caFile}\n${reading.code}`);
});

async function runAndStop(shell: Shell, code: string): Promise<void> {
  // `serve` and `dev` must not use the default ports, which may be in use on this machine.
  const base = await freePortRun(6);
  const typed = code.replace(/^lockstep dev\b/, `lockstep dev --base-port ${base}`);
  const listen = code.startsWith('lockstep serve') ? { LOCKSTEP_LISTEN: `127.0.0.1:${base}` } : {};
  const running = shell.start(typed, listen);
  let changes = 0;
  await running.said(/./, () =>
    http(shell.translate('127.0.0.1:2379'), '/v1/kv/config/color', {
      method: 'PUT',
      body: `green ${++changes}`,
    }),
  );
  assert.match(
    await running.stop(),
    code.startsWith('curl') ? /^(0|SIGINT)$/ : /^0$/,
    running.describe(),
  );
}
