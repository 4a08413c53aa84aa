/** Sets up a fleet as the manual's first page does, from guests that have only the package. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { codeOf } from '../manual/blocks.ts';
import { SetupHost } from '../support/setup-host.ts';
import type { Fleet } from './fleet.ts';
import type { Guest } from './guest.ts';
import { endpoint, statisticsPage } from './manual.ts';
import { outside } from './network.ts';

const [initLine = ''] = codeOf('docs/reboots/rolling-reboots.md: Set up a fleet');

/** What the webhook has received. */
export const messages: { kind: string; name?: string; id: string; text: string }[] = [];

export const webhook = `http://${outside}:9000/hook`;
/** Sets the PATH, as a login shell would. */
const logIn = '. /etc/profile';
const joinLinePattern = /echo (\S+) \| lockstep reboot join .*/;

/**
 * Runs `init` on the first guest, and `join` on all. Returns what `join` has printed on each.
 * @param options follow the line that `init` prints.
 */
export async function setUpInGuests(fleet: Fleet, options = ''): Promise<string[]> {
  await startWebhook(fleet);
  const first = fleet.guest(1);
  const printed = await first.run(`${logIn}\n${initLine.replace(/https:\S+/, webhook)}`);
  await useStoreOf(fleet, first);
  return joinAll(fleet, `${await joinLineOf(fleet, printed)} ${options}`);
}

/** Points the operator's commands at the store that this guest has created. */
export async function useStoreOf(fleet: Fleet, first: Guest): Promise<void> {
  const password = await first.run('cat /etc/lockstep/root.password');
  const folder = temporaryDirectory();
  write(folder, { 'ca.pem': await first.run('cat /etc/lockstep/ca.pem') });
  fleet.useStore({
    LOCKSTEP_ENDPOINTS: await first.run('. /etc/lockstep/admin.env; echo $LOCKSTEP_ENDPOINTS'),
    LOCKSTEP_CACERT: join(folder, 'ca.pem'),
    LOCKSTEP_USER: `root:${password}`,
  });
}

/**
 * Runs `init` in a folder outside of the guests, where the store is fast, and `join` on all guests.
 * @param options follow the line that `init` prints.
 */
export async function setUpWithOutsideStore(
  fleet: Fleet,
  options: string,
  balancer = [statisticsPage()],
): Promise<void> {
  await joinAll(fleet, `${await initOutside(fleet, balancer)} ${options}`);
}

/** Runs `init` outside of the guests, and returns the `join` command that it prints. */
export async function initOutside(fleet: Fleet, balancer: string[] = []): Promise<string> {
  await startWebhook(fleet);
  // The member ends with the process of the scenario.
  const host = new SetupHost({ after: () => {} }, 'store');
  const { text = [] } = await host.init({ notify: webhook, address: endpoint, balancer });
  fleet.useStore({
    LOCKSTEP_ENDPOINTS: endpoint,
    LOCKSTEP_CACERT: host.paths.ca,
    LOCKSTEP_USER: `root:${readFileSync(host.paths.rootPassword, 'utf8').trim()}`,
  });
  return joinLineOf(fleet, [...text].join('\n'));
}

async function joinLineOf(fleet: Fleet, printed: string): Promise<string> {
  const [joinLine = '', token = ''] = joinLinePattern.exec(printed) ?? [];
  fleet.print(printed.replace(token, 'TOKEN'));
  // The only changes to the policy.
  await fleet.order('groups', 'set', 'web', '--canary-for', '1m', '--soak', '10s');
  return joinLine;
}

/** Returns what the command has printed on each host. */
export async function joinAll(
  fleet: Fleet,
  line: string,
  guests = fleet.guests,
): Promise<string[]> {
  // `join` gives an agent 90 seconds to start, which a guest on a busy machine may miss.
  const outputs = await Promise.all(
    guests.map((guest) => guest.run(`${logIn}\n${line} || ${line}`)),
  );
  for (const output of outputs) fleet.print(output);
  return outputs;
}

export async function startWebhook(fleet: Fleet): Promise<void> {
  const receiver = createServer(async (request, response) => {
    const message = JSON.parse(Buffer.concat(await request.toArray()).toString());
    messages.push(message);
    fleet.print(`webhook: ${message.text}`);
    response.end();
  });
  await once(receiver.listen(9000, outside), 'listening');
}
