/** Debian's nginx and HAProxy on free ports. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { isListening, Server } from '../../support/processes/server.ts';

const nginx = '/usr/sbin/nginx';
const haproxy = '/usr/sbin/haproxy';

/** The reason to skip tests that need both proxies, or false. */
export const noProxies =
  existsSync(nginx) && existsSync(haproxy) ? false : `there is no ${nginx} or no ${haproxy}`;

/**
 * Starts nginx with the configuration that its package installs and a file of `sites-enabled`.
 * @returns the folder for logs and pages.
 */
export async function startNginx(t: TestContext, site: string, port: number): Promise<string> {
  const folder = temporaryDirectory();
  mkdirSync(join(folder, 'sites'));
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${join(folder, name)};\n`,
  );
  const logs = '/var/log/nginx/';
  writeFileSync(
    join(folder, 'sites/site'),
    temporary.join('') + site.replaceAll(logs, `${folder}/`),
  );
  const installed = readFileSync('/etc/nginx/nginx.conf', 'utf8')
    .replace(/^user .*$/m, '')
    .replace('/run/nginx.pid', join(folder, 'nginx.pid'))
    .replaceAll(logs, `${folder}/`)
    .replace('/etc/nginx/sites-enabled/', join(folder, 'sites/'));
  const file = join(folder, 'nginx.conf');
  // A single process can read the temporary folder.
  writeFileSync(file, `daemon off;\nmaster_process off;\n${installed}`);
  await start(t, nginx, ['-e', 'stderr', '-c', file], port);
  return folder;
}

export async function startHaproxy(t: TestContext, sections: string, port: number): Promise<void> {
  const file = join(temporaryDirectory(), 'haproxy.cfg');
  writeFileSync(file, sections);
  await start(t, haproxy, ['-db', '-f', file], port);
}

function start(t: TestContext, executable: string, args: string[], port: number): Promise<void> {
  const isReady = (): Promise<boolean> => isListening({ port });
  const server = new Server({
    name: executable,
    address: `127.0.0.1:${port}`,
    executable,
    args,
    isReady,
  });
  t.after(() => server.kill());
  return server.run();
}
