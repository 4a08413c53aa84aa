import type { Action } from '../actions/action.ts';
import type { Address } from '../page/address.ts';

/** Something that does not get better without a person. */
export interface Concern {
  /** `bad` if something has failed, `warn` if something waits. */
  readonly level: 'bad' | 'warn';
  /** `Host db-1 has failed` */
  readonly title: string;
  readonly address: Address;
  /** The text of the link to the address, which stands in for missing actions. */
  readonly link?: string | undefined;
  /** Why, and what follows. */
  readonly detail: string;
  /** Milliseconds since the Unix epoch. */
  readonly since: number | undefined;
  readonly actions: readonly Action[];
}
