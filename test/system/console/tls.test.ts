import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { variablesIn } from '../../../cli/src/host-files/env-file.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { browserPath, noBrowser } from '../../support/processes/browser.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { blocksOf } from '../manual/blocks.ts';
import { logIn } from '../support/console-page.ts';
import { SetupHost } from '../support/setup-host.ts';

const noCertutil = !existsSync('/usr/bin/certutil') && "install Debian's package libnss3-tools";

test('the production guide opens the console without a certificate warning, directly and through a tunnel', {
  skip: noBrowser || noCertutil,
}, async (t) => {
  const [host, port, home] = [new SetupHost(t, 'a'), await freePortRun(2), temporaryDirectory()];
  const [url] = /https:\S+/.exec(String((await host.memberInit(`127.0.0.2:${port}`)).text)) ?? [];
  const tunnel = createServer((socket) =>
    pipeline(socket, connect(port, '127.0.0.2'), socket, () => {}),
  );
  await once(tunnel.listen(0, '127.0.0.1'), 'listening');
  t.after(() => tunnel.close());
  const env = { PATH: process.env.PATH, HOME: home };
  const launch = async () => {
    const args = ['--disable-gpu', '--disable-background-networking'];
    const browser = await chromium.launch({ executablePath: browserPath, args, env });
    t.after(() => browser.close());
    return browser;
  };
  const untrusting = await launch();
  await assert.rejects((await untrusting.newPage()).goto(url), /ERR_CERT_AUTHORITY_INVALID/);
  await untrusting.close();

  const { code } = blocksOf('docs/operate/production.md').find((block) =>
    block.code.startsWith('# On your laptop'),
  );
  execFileSync('sh', ['-ec', harmless(code.replace(/^scp \S+/m, `cp ${host.paths.ca}`))], {
    cwd: home,
    env,
  });
  const browser = await launch();
  for (const address of [url, `https://localhost:${(tunnel.address() as AddressInfo).port}/`]) {
    const page = await browser.newPage();
    await page.goto(address);
    await logIn(
      page,
      'root',
      variablesIn(readFileSync(host.paths.admin, 'utf8')).LOCKSTEP_PASSWORD,
    );
    await page.getByRole('button', { name: 'Log out' }).waitFor();
  }
});
