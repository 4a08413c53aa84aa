/** Tells whether a host needs a reboot, and which kernel the reboot would start. */
import type { Need } from '../../agent/host.ts';
import type { GrubTrials } from '../trial-boot/grub-trials.ts';
import { type Kernels, olderKernelText, readKernels } from './kernels.ts';
import { askAll, autoSources, type Source, type SourceContext } from './sources.ts';

export interface NeedOptions extends Omit<SourceContext, 'signal'> {
  /** Default: see `autoSources`. */
  readonly sources: readonly Source[] | undefined;
  readonly trials: GrubTrials | undefined;
  /** Whether the boot id changes without a reboot of this machine. */
  readonly isRehearsal: boolean;
}

export class RebootNeed {
  readonly #options: NeedOptions;

  constructor(options: NeedOptions) {
    this.#options = options;
  }

  async sources(): Promise<readonly Source[]> {
    return this.#options.sources ?? autoSources(this.#options);
  }

  /** Returns the need, without its target. */
  async ask(signal: AbortSignal): Promise<Need> {
    const { root, env, timeoutMs, trials } = this.#options;
    const need = await askAll(await this.sources(), { root, env, timeoutMs, signal });
    if (signal.aborted) return { needed: 'unknown', why: 'aborted' };
    if (need.needed === 'yes') return need;
    // Nothing else would ever start it.
    const untried = await trials?.untried();
    if (untried !== undefined)
      return { needed: 'yes', reason: `the kernel ${untried} is installed` };
    const kernels = need.needed === 'no' ? await this.kernels() : undefined;
    const outdated = kernels && olderKernelText(kernels);
    return outdated === undefined ? need : { needed: 'no', outdated };
  }

  async kernels(): Promise<Kernels | undefined> {
    const { root, trials, isRehearsal } = this.#options;
    const kernels = isRehearsal ? undefined : await readKernels(root);
    return kernels && { ...kernels, next: (await trials?.untried()) ?? kernels.next };
  }
}
