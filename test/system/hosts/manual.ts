/** The steps of the manual that set up a web server behind HAProxy. */

import assert from 'node:assert/strict';
import { haproxyScript, haproxySocket } from '../../released/haproxy-script.ts';
import { codeOf } from '../manual/blocks.ts';
import type { Guest } from './guest.ts';
import { outside } from './network.ts';

const recipe = 'docs/reboots/haproxy.md: Web servers behind HAProxy';
const recipeForHttp = 'docs/reboots/load-balancers.md: Load balancers with HTTP health checks';
const recipeForNginx = 'docs/reboots/load-balancers.md: Web servers behind nginx';
const installation = 'docs/reboots/agent.md: Install the agent manually';

export const endpoint = `${outside}:2379`;

function blockOfRecipe(start: string, section = recipe): string {
  const block = codeOf(section, 'text').find((code) => code.startsWith(start));
  assert.ok(block !== undefined, `"${section}" has no block that begins with ${start}`);
  return `${block.trim()}\n`;
}

/** The test reads the server states from the socket. */
export const haproxyConfiguration = haproxySocket + blockOfRecipe('defaults');

export const caddyConfiguration = blockOfRecipe('http://', recipeForHttp);

export const nginxUpstream = blockOfRecipe('upstream', recipeForNginx);

export const startNginxPoller = codeOf(recipeForNginx, 'console').join('').replace(/^# /, '');

/** What `join` needs for Caddy besides `--serves`. */
export const healthPortOptions = blockOfRecipe('LOCKSTEP_REBOOT_OPTIONS', recipeForHttp)
  .replace(/.*(?=--health-port)/, '')
  .trim();

export function statisticsPage(balancer = outside): string {
  return `http://${balancer}:8404/`;
}

/** @param options replaces the options of the recipe. */
export async function installAgent(guest: Guest, options?: string): Promise<void> {
  const name = 'LOCKSTEP_REBOOT_OPTIONS';
  const line = options === undefined ? blockOfRecipe(name) : `${name}=${options}\n`;
  await guest.write('/etc/lockstep/balancer', haproxyScript, '755');
  await guest.write('/etc/lockstep/reboot-agent.env', `LOCKSTEP_ENDPOINTS=${endpoint}\n${line}`);
  await guest.write(
    '/etc/apt/apt.conf.d/99-lockstep',
    'Unattended-Upgrade::Automatic-Reboot "false";\n',
  );
  // The fleet reads the status from outside, where the CLI is fast.
  const commands = codeOf(installation)[0].match(/(?<=^# )(?!lockstep reboot status).*/gm) ?? [];
  await guest.run(commands.join('\n'));
}
