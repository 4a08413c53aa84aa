import { InvalidError } from '@lockstep/client';
import type { RegisteredHost } from '../../policy/records/host-phases.ts';
import type { AgentContext } from '../context.ts';
import type { PendingUpdates } from '../host.ts';

/** Checks for updates when an operator opens the group, and tells `patched` once that has worked. */
export class ListRefresh {
  /** The time of the opening for which a refresh was last requested. */
  #openedAt: number | undefined;
  #isDone = false;

  async requestIfOpened(
    own: RegisteredHost,
    { settings, store, until }: AgentContext,
  ): Promise<void> {
    const { installer } = settings.host;
    if (installer?.requestRefresh === undefined) return;
    const policy = await store.readPolicy(own.group, { signal: until }).catch((error: unknown) => {
      // An invalid policy must not hide the host's updates.
      if (!(error instanceof InvalidError)) throw error;
    });
    const { at, until: closesAt = 0 } = policy?.opened ?? {};
    if (store.clock.now() >= closesAt || at === this.#openedAt || at === own.refreshedFor) return;
    this.#openedAt = at;
    installer.requestRefresh();
  }

  note({ isRefreshed }: PendingUpdates): void {
    this.#isDone = isRefreshed === true;
  }

  /** Call this after recording what the lists contain, so that the host never looks patched early. */
  async recordIfDone({ record }: AgentContext): Promise<void> {
    const refreshedFor = this.#openedAt;
    if (this.#isDone && refreshedFor !== undefined && record.latest?.refreshedFor !== refreshedFor)
      await record.change((now) => ({ host: { ...now, refreshedFor } }));
  }
}
