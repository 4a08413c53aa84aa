/** Work under a session, which the client lets finish before it closes. */
export interface Task {
  readonly done: Promise<unknown>;
  /** Returns whether the task awaits the present call of `close`, and would then wait for itself. */
  isCaller(): boolean;
  /** True if the task has awaited a call of `close`. */
  isExcused?: boolean;
  /** Ends the wait for the task. */
  excuse?: (value?: unknown) => void;
}

/** The tasks for which a closing client waits. */
export class Tasks extends Set<Task> {
  /** True when the closing client only waits for tasks that run already, so that new ones cannot prevent its end. */
  isFinishing = false;

  /** Returns the ends of the tasks, except those that await `close`. */
  #running(): readonly Promise<unknown>[] {
    const awaited = [...this].filter(({ isExcused }) => !isExcused);
    return awaited.map(
      (task) =>
        new Promise((resolve) => {
          task.excuse = resolve;
          task.done.then(resolve, resolve);
        }),
    );
  }

  /** Stops waiting for the tasks that await the caller. A timer or a listener that a task has only created does not count. */
  async excuseCallers(): Promise<void> {
    // Those who await the caller are known only after their functions have returned their promises.
    for (let turn = 0; turn < 3; turn++) await undefined;
    for (const task of this) {
      task.isExcused ||= task.isCaller();
      if (task.isExcused) task.excuse?.();
    }
  }

  /**
   * Waits for the running tasks of a closing client. They may need others to end, such as the jobs of a pool, so new tasks can
   * begin meanwhile, and are waited for too.
   */
  async finish(): Promise<void> {
    let left = this.#running();
    do {
      await Promise.allSettled(left);
      this.isFinishing = true;
      left = this.#running();
    } while (left.length > 0);
  }
}

export function tasksOf(wire: { tasks?: Tasks }): Tasks {
  wire.tasks ??= new Tasks();
  return wire.tasks;
}
