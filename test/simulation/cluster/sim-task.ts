import type { SimPlan } from '../plan.ts';
import type { WorldName } from '../runner/sim-options.ts';

export interface SimTask {
  readonly plan: SimPlan;
  /** Runs the seed of the plan in this world, and not the plan. */
  readonly world?: WorldName | undefined;
  /** The file to which the timeline of the history is written. */
  readonly timeline?: string;
}

export type SimReport =
  | {
      readonly type: 'held';
      readonly acknowledged: number;
      readonly events: number;
      readonly reached: readonly string[];
    }
  | {
      readonly type: 'failed';
      /** The name of the error's class. */
      readonly kind: string;
      readonly message: string;
      readonly stack: string;
      /** The file that contains the timeline. */
      readonly timeline?: string;
    }
  /** The worker crashed or was killed after a timeout. */
  | { readonly type: 'lost'; readonly message: string };

export interface TaskRunner {
  run(task: SimTask): Promise<SimReport>;
  close(): Promise<void>;
}
