import type { Client } from '@lockstep/client';

/** Something that a user can do to a host, a lock or a job, after confirming it. */
export interface Action {
  /** The text of its button: `Pause`. */
  readonly label: string;
  /** The dialog's heading: `Pause the group web`. */
  readonly title: string;
  /** Sentences that say what will happen. */
  readonly effects: readonly string[];
  /** What can go wrong. */
  readonly risk?: string | undefined;
  readonly needsReason?: boolean;
  /** A key that it writes. A user who may not write the key gets a disabled button. */
  readonly key: string;
  /** For the log, after the name of the author: `paused the group web`. */
  readonly deed: string;
  /** Facts that the user's decision depends on, besides the dialog's text. */
  readonly basis?: unknown;
  /**
   * Reads the actions that currently apply to the subject. This action runs only if it is still
   * among them, unchanged. If unset, `run` must check that itself.
   */
  readonly current?: ((client: Client) => Promise<readonly Action[]>) | undefined;
  /** Resolves with a sentence about the result. */
  run(context: ActionContext): Promise<string | { readonly nothingDone: string }>;
}

export interface ActionContext {
  readonly client: Client;
  /** The name of the author. */
  readonly by: string;
  readonly reason: string;
  /** Called when a first step has taken effect. @param deed the log entry for this step. */
  begun(sentence: string, deed: string): void;
}

/** Returns actions that are compared with the result of `current` before they run. */
export function withRecheck(
  actions: readonly Action[],
  current: NonNullable<Action['current']>,
): Action[] {
  return actions.map((action) => ({ ...action, current }));
}

export function isSameConfirmation(one: Action, other: Action): boolean {
  const [first, second] = [one, other].map(({ title, effects, risk, basis }) =>
    JSON.stringify([title, effects, risk, basis]),
  );
  return first === second;
}
