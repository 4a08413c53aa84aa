import type { Client } from '@lockstep/client';
import type { LockHolder } from '@lockstep/locks';
import { loadOnDemand } from '../page/load-on-demand.ts';
import { failureText } from '../page/wording.ts';

/** Takes a lock from a holder after a question, as `lockstep unlock` does. */
export class Freeing {
  readonly #client: Client;
  readonly #changed: () => void;
  /** The key of the holder about which the user is asked. */
  asked: string | undefined;
  /** The keys of the holders that were told, and still have time to stop. */
  readonly told = new Set<string>();
  fault: string | undefined;

  constructor(client: Client, changed: () => void) {
    this.#client = client;
    this.#changed = changed;
  }

  ask(key: string | undefined): void {
    this.asked = key;
    this.fault = undefined;
    this.#changed();
  }

  /** Never rejects. */
  async free(holder: LockHolder): Promise<void> {
    this.told.add(holder.key);
    this.ask(undefined);
    try {
      const { freeLock } = await loadOnDemand();
      await freeLock(this.#client, holder);
    } catch (error) {
      this.asked = holder.key;
      this.fault = failureText(error, 'write the keys of this lock');
    }
    this.told.delete(holder.key);
    this.#changed();
  }
}
