import type { Action } from '../actions/action.ts';
import type { Address } from '../page/url-fragment.ts';

/** A problem that needs an operator. */
export interface Concern {
  /** `bad` if something has failed or is down, `warn` if something waits. */
  readonly level: 'bad' | 'warn';
  /** The headline, such as `Host db-1 has failed`. */
  readonly title: string;
  readonly address: Address;
  /** The text of the link to the address, shown if there are no actions. */
  readonly link?: string | undefined;
  /** The cause and the consequences; empty if `outputs` and `notes` cover them. */
  readonly detail: string;
  /** When the problem began, in Unix milliseconds. */
  readonly since: number | undefined;
  readonly actions: readonly Action[];
  readonly outputs?: readonly RawOutput[];
  readonly notes?: readonly ConcernNote[];
  /** An action that overrides a safeguard instead of fixing the problem. */
  readonly override?: { readonly action: Action; readonly warning: string } | undefined;
}

/** Text from another program, such as a failed check. */
export interface RawOutput {
  readonly caption?: string;
  readonly text: string;
}

/** A labeled line, such as "Next: repair db-1". */
export interface ConcernNote {
  readonly label: string;
  readonly isUrgent?: boolean;
  /** The subjects of the sentence, which `text` completes. */
  readonly links?: readonly { readonly text: string; readonly address: Address }[];
  readonly text: string;
}
