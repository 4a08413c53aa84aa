// Entry point of `npm run demo:fleet`: two updates of a fleet of nine hosts.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Demo } from './demo.ts';
import { kernelAfter, quickPace, usualPace } from './demo-settings.ts';
import { LiveView } from './live-view.ts';
import { reportOf, summaryOf } from './report.ts';
import { faultsOf, type Result, resultOf } from './rollout-result.ts';
import { runUpdate, type Update } from './run-update.ts';
import { messageOf, stopSignal } from './stop-signal.ts';
import { Terminal } from './terminal.ts';

const usage = `Usage: npm run demo:fleet -- [options]

Runs a three-member cluster and nine hosts in three groups, each in its own process, with one proxy per group under
constant load. The cluster's leader is killed during the first update, and the second update breaks the app, so it is
blocked after one host. Exits with 1 if any request failed or more hosts were down than the limits allow.
For a real fleet, start with "lockstep reboot init".

  --quick           use shorter waits
  --without-limits  let all hosts go down at the same time, to show how the demo reports failures (one update)
  --help            show this help
`;

interface Options {
  readonly quick: boolean;
  readonly limited: boolean;
}

const good: Update = { version: kernelAfter(1), isBad: false, killsLeader: true };
const bad: Update = { version: kernelAfter(2), isBad: true, killsLeader: false };

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  let options: Options | undefined;
  try {
    options = readOptions(args);
  } catch (error) {
    process.stderr.write(`${messageOf(error)}\n\n${usage}`);
    return 2;
  }
  if (options === undefined) {
    process.stdout.write(usage);
    return 0;
  }
  const signal = stopSignal();
  const terminal = new Terminal(process.stdout);
  try {
    const line = await play(options, terminal, signal);
    terminal.say(line.text);
    return line.isKept ? 0 : 1;
  } catch (error) {
    terminal.clear();
    const { aborted: isStopped, reason } = signal;
    process.stderr.write(`demo:fleet FAILED: ${messageOf(isStopped ? reason : error)}\n`);
    return isStopped ? 130 : 1;
  }
}

/** @returns undefined for --help. @throws TypeError for an unknown option. */
function readOptions(args: readonly string[]): Options | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      quick: { type: 'boolean', default: false },
      'without-limits': { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return undefined;
  return { quick: values.quick === true, limited: values['without-limits'] !== true };
}

/** Runs the updates. Stops all processes and removes all files, even after an error. */
async function play(
  { quick, limited }: Options,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<{ readonly text: string; readonly isKept: boolean }> {
  const began = performance.now();
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-demo-'));
  const pace = quick ? quickPace : usualPace;
  const demo = await Demo.plan({ directory, pace, limited, signal });
  const results: Result[] = [];
  try {
    terminal.say('Starting a three-member cluster and nine hosts.\n');
    await demo.startStore();
    await demo.startHosts();
    for (const update of limited ? [good, bad] : [good]) {
      terminal.say(`${titleOf(update)}\n`);
      const view = new LiveView(terminal, demo);
      const rollout = await runUpdate(update, demo, view, signal);
      terminal.clear();
      const result = resultOf(update, rollout, demo);
      results.push(result);
      for (const line of reportOf(result)) terminal.say(line);
    }
  } finally {
    await demo.stop();
    await rm(directory, { recursive: true, force: true });
  }
  const isKept = results.every((result) => faultsOf(result).length === 0);
  return { text: summaryOf(results, performance.now() - began), isKept };
}

function titleOf({ isBad, version }: Update): string {
  return isBad
    ? `Second update: kernel ${version} breaks the app, so it must not get past the canary.`
    : `First update: kernel ${version} works, but the cluster's leader is killed during the rollout.`;
}
