import type { Client } from '@lockstep/client';

/** Something that a user can do to a host, a lock, a lease or a job, after confirming it. */
export interface Action {
  /** The text of its button: `Pause`. */
  readonly label: string;
  /** The dialog's heading: `Pause the group web`. */
  readonly title: string;
  /** Sentences that say what will happen. */
  readonly effects: readonly string[];
  /** Everything that the action affects, if `effects` names only some of it. */
  readonly fullList?: readonly string[] | undefined;
  /** What can go wrong. */
  readonly risk?: string | undefined;
  readonly needsReason?: boolean;
  /** A key that the action writes. The button is disabled if the user may not write this key. */
  readonly key?: string;
  /** The action log entry, in the past tense and without the author: `paused the group web`. */
  readonly deed: string;
  /**
   * State that the user's decision depends on but the dialog doesn't show. The action is rejected
   * if it changes.
   */
  readonly basis?: unknown;
  /**
   * Reads the actions that currently apply to the subject. This action runs only if it is still
   * among them, unchanged. If unset, `run` must check that itself.
   */
  readonly current?: ((client: Client) => Promise<readonly Action[]>) | undefined;
  /** Performs the action, and resolves with a message that describes the result. */
  run(context: ActionContext): Promise<string | { readonly nothingDone: string }>;
}

export interface ActionContext {
  readonly client: Client;
  /** The name of the author. */
  readonly by: string;
  readonly reason: string;
  /**
   * Shows a progress message once the action's first step has taken effect.
   * @param deed the log entry for this step.
   */
  begun(sentence: string, deed: string): void;
}

/**
 * Attaches `current` to each action, so that it is checked against the latest state before it runs.
 */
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
