import { Auth, type Client, pause } from '@lockstep/client';
import type { Context } from '../../framework/index.ts';

const pollMs = 2_000;

/** Whether the store requires the credentials that this process was given. */
export class StoreCredentials {
  /** True until the store says otherwise, and forever once it has had users. */
  areRequired: boolean;
  /** Resolves once the store has answered, or has no need to. */
  readonly known: Promise<void>;

  /** A password may be configured before authentication is enabled, so the store is asked. */
  constructor(context: Context, client: Client, signal: AbortSignal) {
    const hasCertificate = context.tls()?.cert !== undefined;
    this.areRequired = hasCertificate || context.auth !== undefined;
    this.known = new Promise((answered) => {
      if (hasCertificate || !this.areRequired) answered();
      else void this.#follow(client, signal, answered);
    });
  }

  async #follow(client: Client, signal: AbortSignal, answered: () => void): Promise<void> {
    while (!signal.aborted && !client.closing.aborted) {
      const status = await new Auth(client).status({ signal }).catch(() => undefined);
      if (status !== undefined) {
        this.areRequired = status.enabled;
        answered();
        if (status.enabled) return;
      }
      await pause(client.clock, pollMs, signal);
    }
  }
}
