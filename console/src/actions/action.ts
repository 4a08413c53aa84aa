import type { Client } from '@lockstep/client';

/** Something that a user can do to a host, a lock or a job, after a question. */
export interface Action {
  /** The text of its button: `Pause`. */
  readonly label: string;
  /** The heading of the question: `Pause the group web`. */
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
  /** Resolves with a sentence about the result. */
  run(context: ActionContext): Promise<string>;
}

export interface ActionContext {
  readonly client: Client;
  /** The name of the author. */
  readonly by: string;
  readonly reason: string;
  /** Called when the action has taken effect, but is not over. */
  begun(sentence: string): void;
}
