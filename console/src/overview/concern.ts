import type { Action } from '../actions/action.ts';
import type { Address } from '../page/url-fragment.ts';

/** A problem that needs an operator. */
export interface Concern {
  /** `bad` if something has failed, `warn` if something waits. */
  readonly level: 'bad' | 'warn';
  /** The headline, such as `Host db-1 has failed`. */
  readonly title: string;
  readonly address: Address;
  /** The text of the link to the address, shown if there are no actions. */
  readonly link?: string | undefined;
  /** The cause and the consequences. */
  readonly detail: string;
  /** When the problem began, in Unix milliseconds. */
  readonly since: number | undefined;
  readonly actions: readonly Action[];
}
