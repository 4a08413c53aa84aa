/** Tells whether a host needs a reboot, and which kernel the reboot would start. */
import type { Need, Obstacle } from '../../agent/host.ts';
import type { GrubTrials } from '../boot/grub-trials.ts';
import {
  isNewInThisBoot,
  type Kernels,
  olderKernelText,
  readKernels,
} from '../boot/installed-kernels.ts';
import {
  askAll,
  autoSources,
  type CombinedNeed,
  debianPackages,
  debianSource,
  needsRestartingSource,
  type Source,
  type SourceContext,
} from './builtin-reboot-sources.ts';

export interface NeedOptions extends Omit<SourceContext, 'signal'> {
  /** The sources to poll. Defaults to the result of `autoSources`. */
  readonly sources: readonly Source[] | undefined;
  readonly trials: GrubTrials | undefined;
  /** Returns whether a version is blocked or paused. */
  isBlocked(version: string): boolean;
  /** Whether the boot ID changes without a reboot of this machine. */
  readonly isSimulatedBoot: boolean;
  /** Returns an obstacle if someone other than the agent has just changed the packages. */
  othersActivity(): Promise<Obstacle | undefined>;
  /** Returns the sources of an image-based host, whose kernel is only a part of its image. */
  imageSources(): Promise<readonly Source[] | undefined>;
}

const mutedSource: Source = { name: debianSource.name, ask: async () => ({ needed: 'no' }) };

function skipping(kernel: string): Need {
  const outdated = `kernel ${kernel} is installed but blocked or paused, so the host is waiting for a newer one`;
  return { needed: 'no', outdated, skipped: [kernel] };
}

export class RebootNeedDetector {
  readonly #options: NeedOptions;
  /** The default sources by name. All polls use the same ones, because some cache their result. */
  readonly #defaults = new Map<string, Source>();
  #hasLastingReason = false;

  constructor(options: NeedOptions) {
    this.#options = options;
  }

  async sources(): Promise<readonly Source[]> {
    if (this.#options.sources !== undefined) return this.#options.sources;
    const found = (await this.#options.imageSources()) ?? (await autoSources(this.#options));
    for (const source of found)
      if (!this.#defaults.has(source.name)) this.#defaults.set(source.name, source);
    return found.flatMap(({ name }) => this.#defaults.get(name) ?? []);
  }

  /** Returns whether a reboot is needed, without the target version. */
  async ask(signal: AbortSignal, isDecisive = false): Promise<Need> {
    const { isOnlyReplacedCode, ...need } = await this.#ask(signal, isDecisive);
    this.#hasLastingReason = need.needed === 'yes' && !isOnlyReplacedCode;
    if (need.needed !== 'yes' || !isOnlyReplacedCode) return need;
    const unsettled = await this.#options.othersActivity();
    return unsettled === undefined ? need : { ...need, unsettled };
  }

  /** See `Host.rescan`. */
  async rescan(signal: AbortSignal): Promise<Need | undefined> {
    const canChange = (await this.sources()).some((one) => one.findsReplacedCode);
    return canChange && !this.#hasLastingReason ? this.ask(signal, true) : undefined;
  }

  async #ask(signal: AbortSignal, isDecisive: boolean): Promise<CombinedNeed> {
    const { root, env, timeoutMs, trials } = this.#options;
    const heldBack = await trials?.heldBack();
    const sources = await this.sources();
    const mutesDebian = heldBack !== undefined && (await this.#isOnlyForBlockedKernels());
    const asked = sources.map((one) =>
      mutesDebian && one.name === debianSource.name ? mutedSource : one,
    );
    const need = await askAll(asked, { root, env, timeoutMs, signal, isDecisive });
    if (signal.aborted) return { needed: 'unknown', why: 'aborted' };
    if (need.needed === 'yes') return need;
    // Request a reboot for an untested kernel, because nothing else would ever boot it.
    const untried = (await trials?.untried()) ?? (await this.#overlookedKernel(sources));
    if (untried !== undefined)
      return { needed: 'yes', reason: `the kernel ${untried} is installed` };
    if (need.needed === 'unknown' || need.unchecked !== undefined) return need;
    if (heldBack !== undefined) return skipping(heldBack);
    const kernels = await this.kernels();
    const outdated = kernels && olderKernelText(kernels);
    if (kernels === undefined || outdated === undefined) return need;
    const { running, next, newest } = kernels;
    // If the boot loader would start a third kernel, the host is behind for another reason too.
    const isSkipping = this.#options.isBlocked(newest) && (next === newest || next === running);
    return isSkipping ? skipping(newest) : { needed: 'no', outdated };
  }

  /**
   * `needs-restarting` knows kernel packages only by name, and overlooks some, such as
   * `kernel6.12`.
   */
  async #overlookedKernel(sources: readonly Source[]): Promise<string | undefined> {
    const { root, sources: configured } = this.#options;
    if (configured !== undefined || !sources.includes(needsRestartingSource)) return undefined;
    const kernels = await this.kernels();
    return kernels !== undefined && (await isNewInThisBoot(kernels, root))
      ? kernels.next
      : undefined;
  }

  /** Returns whether `/run/reboot-required` exists for kernels that a reboot would not start. */
  async #isOnlyForBlockedKernels(): Promise<boolean> {
    const { root, trials } = this.#options;
    // Ignore `linux-base`, which Ubuntu lists along with each kernel.
    const names = (await debianPackages(root)).filter((name) => name !== 'linux-base');
    const isStopped = (name: string): boolean =>
      trials?.isStopped(/^linux-\D+-(\d.*?)(?:-unsigned)?$/.exec(name)?.[1]) === true;
    return names.length > 0 && names.every(isStopped);
  }

  async kernels(): Promise<Kernels | undefined> {
    const { root, trials, isSimulatedBoot, imageSources } = this.#options;
    if (isSimulatedBoot || (await imageSources()) !== undefined) return undefined;
    const kernels = await readKernels(root);
    return kernels && { ...kernels, next: (await trials?.untried()) ?? kernels.next };
  }
}
