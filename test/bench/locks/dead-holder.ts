import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { builtCommand } from '../../support/processes/built-command.ts';
import { childrenOf, crashesOnSignals, crashSignals } from '../../support/processes/crashes.ts';
import { Program } from '../../support/processes/processes.ts';
import type { Endpoint } from '../model.ts';
import { startAdvisoryLock } from './advisory-lock.ts';

export const deaths = { 'kill -9': 'SIGKILL', ...crashSignals } as const;

export interface DeadHolder {
  readonly lock: string;
  /** For each of {@link deaths}, the figures of all runs. */
  readonly seconds: readonly (readonly number[])[];
  readonly guardianKb: number;
}

/** The time for the waiter to enter the queue. */
const settleMs = 300;

/** Measures the time from the signal that ends a holder until a waiter has the lock. */
export async function deadHolders({ host, port }: Endpoint, runs: number): Promise<DeadHolder[]> {
  const endpoints = `${host}:${port}`;
  await using client = new Client({ endpoints });
  const pass = async (): Promise<void> => void (await new Mutex(client, 'a').acquire()).release();
  const script = (source: string): string[] => ['--input-type=module', '--eval', source];
  const program = (releaseOnDeath: boolean): string[] =>
    script(`import { Client, Session } from '@lockstep/client';
      import { Mutex } from '@lockstep/locks';
      const client = new Client({ endpoints: '${endpoints}' });
      await new Mutex(await Session.open(client, { releaseOnDeath: ${releaseOnDeath} }), 'a').acquire();
      console.log('held');`);
  const wrapper = [builtCommand, 'lock', 'a', '--endpoints', endpoints];
  const rows = [
    await measure('mutex', program(false), pass, runs),
    await measure('mutex with releaseOnDeath', program(true), pass, runs),
    await measure(
      'lockstep lock',
      [...wrapper, '--', 'sh', '-c', 'echo held; sleep 60'],
      pass,
      runs,
    ),
  ];
  const advisory = await startAdvisoryLock();
  if (advisory === undefined) return rows;
  const theirs = measure('PostgreSQL advisory lock', script(advisory.holder), advisory.pass, runs);
  return [...rows, await theirs.finally(advisory.stop)];
}

async function measure(
  lock: string,
  args: readonly string[],
  pass: () => Promise<void>,
  runs: number,
): Promise<DeadHolder> {
  const options = { executable: process.execPath, directory: import.meta.dirname };
  const seconds: number[][] = [];
  let guardianKb = 0;
  for (const signal of Object.values(deaths)) {
    const figures: number[] = [];
    while (figures.length < runs) {
      const holder = new Program([...crashesOnSignals, ...args], options);
      await holder.said(/^held/);
      const passed = pass().then(() => performance.now());
      await sleep(settleMs);
      const [guardian] = childrenOf(holder.pid);
      if (guardian !== undefined) guardianKb = Math.max(guardianKb, privateKb(guardian));
      const diedAt = performance.now();
      holder.kill(signal);
      figures.push(((await passed) - diedAt) / 1_000);
      await holder.ended();
    }
    seconds.push(figures);
  }
  return { lock, seconds, guardianKb };
}

function privateKb(pid: number): number {
  const lines = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8').matchAll(
    /^Private_\w+: +(\d+)/gm,
  );
  return [...lines].reduce((sum, [, kb]) => sum + Number(kb), 0);
}
