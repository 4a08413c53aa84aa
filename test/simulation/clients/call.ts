import type { SimHost } from '../cluster/sim-host.ts';
import type { SimClient } from './sim-client.ts';

export interface Call {
  readonly client: SimClient;
  readonly host: SimHost;
  /** To be called when the call has completed. */
  readonly next: () => void;
}
