export type Task = () => Promise<void>;

export interface PoolOptions {
  /** This many tasks always run concurrently. */
  readonly width: number;
  /** Lets the pool start more tasks while the running ones mostly wait. */
  readonly overflow?: {
    readonly widthMax: number;
    /** Called once per interval. Each `true` admits one task. */
    readonly hasSpareCpu: () => boolean;
  };
}

export const admissionIntervalMs = 500;

/** Starts the tasks in order, and resolves when all have finished. */
export function inPool({ width, overflow }: PoolOptions, tasks: readonly Task[]): Promise<void> {
  const queue = [...tasks];
  let running = 0;
  let timer: NodeJS.Timeout | undefined;
  return new Promise<void>((resolve, reject) => {
    const fill = (target: number): void => {
      for (const task of queue.splice(0, Math.max(0, target - running))) {
        running++;
        task().then(() => {
          running--;
          fill(width);
        }, reject);
      }
      if (running === 0) resolve();
    };
    timer = setInterval(() => {
      if (overflow?.hasSpareCpu()) fill(Math.min(running + 1, overflow.widthMax));
    }, admissionIntervalMs);
    fill(width);
  }).finally(() => clearInterval(timer));
}
