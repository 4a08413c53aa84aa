// Entry point of `npm run demo`: runs all four use cases in one console until Ctrl-C.
import { EventEmitter, once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Demo } from './demo.ts';
import { kernelAfter, usualPace } from './demo-settings.ts';
import { isBlocked, isComplete, isQuiet, type Update } from './run-update.ts';
import { Shop } from './shop-service.ts';
import { messageOf, stopSignal } from './stop-signal.ts';

const pollMs = 500;
/** Time to open the console before the first update, and to read between updates. */
const breakMs = 5_000;

if (process.argv.length > 2) {
  process.stderr.write(
    'npm run demo takes no options. For an automated run that checks its results, use: npm run demo:fleet\n',
  );
  process.exitCode = 2;
} else process.exitCode = await main(stopSignal());

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/**
 * Runs the demo until Ctrl-C, then stops all processes and removes all files, even after an error.
 */
async function main(signal: AbortSignal): Promise<number> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-demo-'));
  const demo = await Demo.plan({ directory, pace: usualPace, limited: true, signal });
  const shop = new Shop(demo.store.endpoints, say);
  try {
    say('Starting a three-member cluster. Nothing on this machine will actually reboot.');
    await demo.startStore();
    await shop.start();
    say(welcome(demo.store.endpoints));
    const typed = typedLetters().on('k', () => killLeader(demo));
    await demo.startHosts();
    say(`Nine hosts are serving requests on kernel ${kernelAfter(0)}.`);
    for (let count = 1, isBad = false; ; count++) {
      const update = { version: kernelAfter(count), isBad, killsLeader: false };
      const hasSucceeded = await rollOut(update, demo, signal);
      if (isBad) {
        say('Type r and press Enter to roll back the broken host and publish a working version.');
        await once(typed, 'r', { signal });
        demo.repair();
        say('Rolling back. The working version will roll out automatically.');
      }
      isBad = hasSucceeded;
    }
  } catch (error) {
    if (signal.aborted) return 0;
    process.stderr.write(`The demo failed: ${messageOf(error)}\n`);
    return 1;
  } finally {
    process.stdin.destroy();
    await shop.stop();
    await demo.stop();
    await rm(directory, { recursive: true, force: true });
    say('\nThe demo has stopped and cleaned up after itself.');
  }
}

function welcome(endpoints: readonly string[]): string {
  return `
Open the console: http://${endpoints[0]}/#fleet

  Fleet    nine hosts reboot into a new version; try pausing and resuming a group
  Jobs     three replicas share one job, and each run happens once
  Locks    one replica holds the "invoices" lock while two wait
  Keys     change or undo a setting in shop/ and watch it appear here;
           set checkout/pool to 8o to see the schema reject a typo

In another shell: export LOCKSTEP_ENDPOINTS=${endpoints.join(',')}
Type k and press Enter to kill the cluster's leader. Press Ctrl-C to stop the demo.
`;
}

/** Emits each letter of the input as an event. */
function typedLetters(): EventEmitter {
  const typed = new EventEmitter();
  process.stdin.setEncoding('utf8').on('data', (text: string) => {
    for (const letter of text.toLowerCase()) typed.emit(letter);
  });
  return typed;
}

function killLeader({ store }: Demo): void {
  store.killLeader().then(
    (leader) => say(`Killed the leader, ${leader}, with SIGKILL. It will restart in two seconds.`),
    (error: unknown) => say(`Could not kill the leader: ${messageOf(error)}`),
  );
}

/**
 * Publishes an update and waits for its rollout to end. There is no deadline, because the user may
 * pause it. Even a good update is blocked if the user gives up on a host that is rebooting into it.
 * @returns whether it has reached all hosts.
 */
async function rollOut(update: Update, demo: Demo, signal: AbortSignal): Promise<boolean> {
  const { version, isBad } = update;
  await sleep(breakMs, undefined, { signal });
  await demo.publish(version, isBad);
  say(
    `Published version ${version}. ${isBad ? 'It breaks the app, but only the canary will get it.' : 'A canary will test it, and then the other hosts will take turns.'}`,
  );
  for (;;) {
    await sleep(pollMs, undefined, { signal });
    const status = await demo.status();
    if (status === undefined) continue;
    if (!isBad && isComplete(update, status, demo)) {
      say(`All hosts are running version ${version}. ${requestsOf(demo)}`);
      return true;
    }
    // A host that fails while it is paused doesn't block the version.
    const isStopped = isBlocked(update, status) || (isBad && demo.brokenMachines.length > 0);
    if (isStopped && isQuiet(status)) {
      say(`Lockstep has stopped the rollout of version ${version}. ${requestsOf(demo)}`);
      return false;
    }
    // If the leader was just killed, the next poll retries.
    if (!isBad) await demo.hurry(status).catch(() => {});
  }
}

function requestsOf({ groups }: Demo): string {
  const proxies = [...groups.values()].map(({ proxy }) => proxy);
  const sum = (name: 'served' | 'failed'): number =>
    proxies.reduce((all, one) => all + one[name], 0);
  return `${sum('served')} requests were served and ${sum('failed')} failed.`;
}
