/** Provides the single signal that tells a drain that its reboot has been canceled. */
import { pause } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import type { SlotHolder } from '../../policy/records/host-phases.ts';
import { HostRefusedError } from '../../store/errors.ts';
import type { AgentContext } from '../context.ts';
import { whyRequestCanceled } from '../updates/manual-reboot.ts';
import { isAtSameStep } from './advance-phase.ts';

export const notPermitted = 'the reboot was no longer allowed';

/**
 * Aborts when the agent's session ends, the slot is released, or the reboot is no longer permitted.
 */
export class Cancellation {
  readonly signal: AbortSignal;
  /** Why the reboot was canceled during the drain. */
  why: string | undefined;
  readonly #controller: LinkedController;
  readonly #own: SlotHolder;
  readonly #context: AgentContext;

  constructor(own: SlotHolder, context: AgentContext) {
    this.#own = own;
    this.#context = context;
    this.#controller = new LinkedController(context.until);
    this.signal = this.#controller.signal;
  }

  /**
   * Awaits the drain while watching the host's records, and aborts the signal if the reboot is
   * canceled.
   */
  async during<Result>(drain: Promise<Result>): Promise<Result> {
    const { record, settings, until } = this.#context;
    let isOver = false;
    const follow = async (): Promise<void> => {
      while (!isOver && !until.aborted && !this.signal.aborted) {
        if (!(await record.nextChange(settings.pollMs)) || isOver) continue;
        const why = await this.#whyCanceled();
        if (why !== undefined) this.abort(why);
      }
    };
    const following = follow();
    try {
      return await drain;
    } finally {
      isOver = true;
      record.wake();
      await following;
    }
  }

  abort(why?: string): void {
    this.why ??= why;
    this.#controller.abort();
  }

  /** Keeps the signal from aborting. From then on the host may go down, even if its agent stops. */
  disarm(): void {
    this.#controller.unlink();
  }

  async #whyCanceled(): Promise<string | undefined> {
    const [own, context] = [this.#own, this.#context];
    try {
      const now = await context.record.read();
      if (!isAtSameStep(own, now, context)) return 'the slot was released';
      if (now.phase.kind === 'canceled') return `${notPermitted}: ${now.phase.recheck.whyNot}`;
      return await whyRequestCanceled(own, context);
    } catch (error) {
      if (error instanceof HostRefusedError) return error.message;
      // The drain continues while the store is unreachable.
      await pause(context.store.client.clock, context.settings.checkEveryMs, context.until);
      return undefined;
    }
  }
}
