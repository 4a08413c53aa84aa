import { cpSync, lstatSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import type { Recording } from '../faults/history-file.ts';
import { Load } from '../faults/load.ts';
import { ChaosCluster } from './chaos-cluster.ts';
import { Nemesis, type NemesisOptions } from './nemesis.ts';

export interface ChaosOptions extends NemesisOptions {
  readonly seed: number;
  readonly members: number;
  readonly rate: number;
  /**
   * Restores an earlier state of all members at the end, so that the checkers must find lost
   * writes.
   */
  readonly isPlanted: boolean;
  readonly print: (line: string) => void;
}

export interface ChaosResult extends Recording {
  readonly done: ReadonlyMap<string, number>;
  readonly unavailableMs: readonly number[];
  /** Errors outside the history, for example a member or watcher that did not recover in time. */
  readonly failures: readonly string[];
}

/**
 * Injects faults under load, waits for the recovery, and returns the history with the final state
 * of all members.
 */
export async function chaos(options: ChaosOptions): Promise<ChaosResult> {
  const { seed, rate, print } = options;
  const cluster = await ChaosCluster.plan(options.members, options.tools);
  await cluster.start();
  const load = new Load(cluster, { seed, rate, print, isFull: true, callTimeoutMs: 4_000 });
  const nemesis = new Nemesis(options);
  const { done, unavailableMs } = nemesis;
  try {
    await load.clientsGoOn(50);
    await nemesis.run(load);
    if (options.isPlanted) await plant(load);
    return { ...(await load.finish()), done, unavailableMs, failures: [] };
  } catch (error) {
    const failures = [error instanceof Error ? error.message : String(error)];
    return { seed, history: load.history, states: [], done, unavailableMs, failures };
  } finally {
    await load.close();
    await cluster.kill();
  }
}

/**
 * Restores an earlier state of all members, which loses the acknowledged writes of the last
 * seconds.
 */
async function plant(load: Load<ChaosCluster>): Promise<void> {
  const cluster = load.deployment;
  const whileKilled = async (change: (dataDir: string, copy: string) => void): Promise<void> => {
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const { name, plan } of cluster.members) change(plan.dataDir, join(copies, name));
    await cluster.start();
    await load.clientsGoOn(50);
  };
  const copies = temporaryDirectory();
  // The lock file of a killed member is a socket, which cannot be copied.
  const filter = (file: string): boolean => !lstatSync(file).isSocket();
  await whileKilled((dataDir, copy) => cpSync(dataDir, copy, { recursive: true, filter }));
  await whileKilled((dataDir, copy) => {
    rmSync(dataDir, { recursive: true });
    cpSync(copy, dataDir, { recursive: true });
  });
  load.note('planted: an earlier state of all members was restored');
}
