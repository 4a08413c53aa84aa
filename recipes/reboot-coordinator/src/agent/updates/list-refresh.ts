import type { RegisteredHost } from '../../policy/records/host-phases.ts';
import { ignoreInvalid } from '../../store/errors.ts';
import type { AgentContext } from '../context.ts';
import type { PackageLists, PendingUpdates } from '../host.ts';

/** How long a refresh that has failed isn't repeated. */
const retryMs = 60_000;

/** The progress of refreshing the lists that the sources read. */
type Progress =
  { readonly kind: 'due'; readonly at: number } | { readonly kind: 'running' | 'done' };

/** Checks for updates when an operator opens the group, and tells `patched` once that has worked. */
export class ListRefresh {
  /** The opening for which a refresh was last requested. */
  #opening: { readonly at: number; progress: Progress; fault?: string | undefined } | undefined;
  /** Whether the current poll reads refreshed lists. */
  #isDone = false;

  /** Call this at the start of each poll. */
  async requestIfOpened(own: RegisteredHost, context: AgentContext): Promise<void> {
    const { settings, store, until } = context;
    const lists = await settings.host.packageLists();
    const { installer } = settings.host;
    if ((installer?.requestRefresh ?? lists) === undefined) return;
    // An invalid policy must not hide the host's updates.
    const policy = await store.readPolicy(own.group, { signal: until }).catch(ignoreInvalid);
    const { at = 0, until: closesAt = 0 } = policy?.opened ?? {};
    if (store.clock.now() < closesAt && at !== own.refreshedFor) {
      if (at !== this.#opening?.at) {
        this.#opening = { at, progress: lists ? { kind: 'due', at: 0 } : { kind: 'done' } };
        installer?.requestRefresh?.();
      }
      if (lists !== undefined) this.#refreshIfDue(lists, context);
    }
    this.#isDone = this.#opening?.progress.kind === 'done';
  }

  /** Runs in the background, so that a slow mirror doesn't delay a reboot request. */
  #refreshIfDue(lists: PackageLists, { store, stopped, pollSoon }: AgentContext): void {
    const opening = this.#opening;
    const { clock } = store.client;
    if (opening?.progress.kind !== 'due' || clock.now() < opening.progress.at) return;
    opening.progress = { kind: 'running' };
    void lists.refresh(stopped).then((fault) => {
      opening.fault = fault;
      opening.progress = fault ? { kind: 'due', at: clock.now() + retryMs } : { kind: 'done' };
      pollSoon();
    });
  }

  note({ isRefreshed }: PendingUpdates, { settings }: AgentContext): void {
    if (settings.host.installer?.requestRefresh !== undefined)
      this.#isDone &&= isRefreshed === true;
  }

  /** Call this after recording what the lists contain, so that the host never looks patched early. */
  async record({ record }: AgentContext): Promise<void> {
    if (this.#opening === undefined) return;
    const { at, fault: refreshFault } = this.#opening;
    const refreshedFor = this.#isDone ? at : record.latest?.refreshedFor;
    if (
      record.latest?.refreshedFor !== refreshedFor ||
      record.latest?.refreshFault !== refreshFault
    )
      await record.change((now) => ({ host: { ...now, refreshedFor, refreshFault } }));
  }
}
