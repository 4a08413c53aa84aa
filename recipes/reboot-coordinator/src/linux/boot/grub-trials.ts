/**
 * Gives new kernels a trial boot. The state is in GRUB's environment block:
 * - `saved_entry`: the kernel that was kept, which every normal boot uses.
 * - `next_entry`: the kernel for the next boot only. GRUB clears it before starting that kernel.
 * - `lockstep_trial`: the kernel that is on trial.
 * - `lockstep_newest`: the newest kernel that was ever kept.
 * - `lockstep_bad`: the last kernel that failed or was blocked. Only read when disabling trial
 *   boots.
 */
import { join } from 'node:path';
import type { HookResult, Obstacle, TrialBoot } from '../../agent/host.ts';
import { listFolder } from '../../system/host-files.ts';
import { kernelOfPath } from './boot-entries.ts';
import { failedTrialKernel } from './failed-kernel.ts';
import {
  changeEnvironment,
  environmentPath,
  type GrubVariables,
  readEnvironment,
} from './grub-environment.ts';
import { entryOf, kernelOfEntry, readConfig } from './grub-menu.ts';
import { readKernels, runningKernel } from './installed-kernels.ts';
import { compareKernels } from './kernel-versions.ts';

const noTrial = { next_entry: undefined, lockstep_trial: undefined };

export class GrubTrials implements TrialBoot {
  readonly #root: string;
  readonly #path: string;
  #blocked: readonly string[] = [];

  constructor(root: string) {
    this.#root = root;
    this.#path = join(root, environmentPath);
  }

  /** Excludes these kernels from trial boots. */
  skipUpdates(versions: readonly string[]): void {
    this.#blocked = versions;
  }

  async isOnTrial(): Promise<boolean> {
    return (await this.#variables()).lockstep_trial === (await runningKernel(this.#root));
  }

  async failedKernel(): Promise<string | undefined> {
    return failedTrialKernel(await this.#variables(), await runningKernel(this.#root));
  }

  /** Returns the installed kernel that is awaiting its trial boot. */
  async untried(): Promise<string | undefined> {
    const kernel = await this.#newKernel();
    return this.isStopped(kernel) ? undefined : kernel;
  }

  /**
   * Returns the installed kernel that would get a trial boot if it weren't blocked, and records it
   * as bad.
   */
  async heldBack(): Promise<string | undefined> {
    const kernel = await this.#newKernel();
    if (!this.isStopped(kernel)) return undefined;
    await this.#change(async () => ({ lockstep_bad: kernel }));
    return kernel;
  }

  isStopped(kernel: string | undefined): boolean {
    return kernel !== undefined && this.#blocked.includes(kernel);
  }

  /**
   * Returns the newest installed kernel if it is newer than both the running one and any that was
   * ever kept. One that an operator has rolled back from therefore doesn't count.
   */
  async #newKernel(): Promise<string | undefined> {
    const [kernels, { lockstep_newest: kept }] = [
      await readKernels(this.#root),
      await this.#variables(),
    ];
    if (kernels === undefined) return undefined;
    const { running } = kernels;
    // Consider the menu's first kernel too, even if it has another flavor, because GRUB would boot
    // it without trial boots.
    const first = kernelOfEntry(await readConfig(this.#root), '0') ?? running;
    const isInstalled = await this.#isInstalled(first);
    const newest =
      isInstalled && compareKernels(first, kernels.newest) > 0 ? first : kernels.newest;
    return [running, kept ?? running].every((one) => compareKernels(newest, one) > 0)
      ? newest
      : undefined;
  }

  async obstacle(): Promise<Obstacle | undefined> {
    const running = await runningKernel(this.#root);
    const { saved_entry: saved, lockstep_trial: trial } = await this.#variables();
    const entry = trial === running ? saved : entryOf(await readConfig(this.#root), running);
    if (await this.#canStart(entry)) return undefined;
    const which = trial === running ? 'the previous kernel' : `the running kernel ${running}`;
    return {
      cause: 'no-fallback',
      why: `${which} is no longer installed, so the host cannot fall back to it`,
    };
  }

  /**
   * Prepares a one-time boot into an untested kernel or, during a trial boot, a return to the
   * previous one.
   */
  arm(): Promise<HookResult> {
    return this.#change(async () => {
      if (await this.isOnTrial()) {
        const obstacle = await this.obstacle();
        if (obstacle !== undefined) throw new Error(obstacle.why);
        return { next_entry: undefined };
      }
      const newest = await this.untried();
      // With no kernel to test, only cancel the trial of a blocked one. An operator may have chosen
      // the default or the next entry.
      if (newest === undefined)
        return this.isStopped((await this.#variables()).lockstep_trial) ? noTrial : {};
      const [running, config] = [await runningKernel(this.#root), await readConfig(this.#root)];
      const [saved, next] = [entryOf(config, running), entryOf(config, newest)];
      if (next === undefined)
        throw new Error(`${newest} is missing from the GRUB menu; run update-grub`);
      // With nothing to fall back to, make the new kernel the default. An operator has requested
      // the reboot even though the running kernel is no longer installed.
      if (saved === undefined) return { ...noTrial, saved_entry: next };
      return { saved_entry: saved, next_entry: next, lockstep_trial: newest };
    });
  }

  /** Undoes `arm` after a reboot is canceled. */
  disarm(): Promise<HookResult> {
    return this.#change(async () =>
      (await this.isOnTrial()) ? { next_entry: undefined } : noTrial,
    );
  }

  keep(): Promise<HookResult> {
    return this.#change(async () => {
      const running = await runningKernel(this.#root);
      const entry = entryOf(await readConfig(this.#root), running);
      if (entry === undefined) throw new Error(`${running} is missing from the GRUB menu`);
      const { lockstep_newest: kept = running, ...was } = await this.#variables();
      const isNew = compareKernels(running, kept) > 0;
      const isChosen = !isNew && (await this.#canStart(was.saved_entry));
      return {
        // Clear `next_entry` only after a trial boot. At other times, an operator has set it.
        ...(was.lockstep_trial && noTrial),
        saved_entry: isChosen ? was.saved_entry : entry,
        lockstep_newest: isNew ? running : kept,
      };
    });
  }

  /** Returns whether the menu has this entry, and its kernel is installed. */
  async #canStart(entry: string | undefined): Promise<boolean> {
    const kernel = entry && kernelOfEntry(await readConfig(this.#root), entry);
    return kernel !== undefined && this.#isInstalled(kernel);
  }

  async #isInstalled(kernel: string): Promise<boolean> {
    return (await listFolder(this.#root, '/boot')).some((name) => kernelOfPath(name) === kernel);
  }

  #variables(): Promise<GrubVariables> {
    return readEnvironment(this.#path).catch(() => ({}));
  }

  async #change(make: () => Promise<GrubVariables>): Promise<HookResult> {
    try {
      const failed = await this.failedKernel();
      await changeEnvironment(this.#path, {
        ...(failed && { lockstep_bad: failed }),
        ...(await make()),
      });
      return { isDone: true };
    } catch (error) {
      return { isDone: false, why: (error as Error).message };
    }
  }
}
