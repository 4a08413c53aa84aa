import type { KeyValue } from '@lockstep/client';
import { noLease, textFromBytes } from '@lockstep/client/internal/protocol';
import type { ConsoleState } from '../console-state.ts';
import { type OpenKey, valueIn } from '../editor/open-key.ts';
import type { LoggedEvent } from '../history/event-log.ts';
import { LazyModule } from '../page/lazy-module.ts';
import type { BulkOperation } from './bulk-comparisons.ts';

export const transferDialogs = new LazyModule(() => import('./dialog-view.ts'));

export function startTransfer(app: ConsoleState, job: BulkOperation): void {
  app.attempt(async () => (await transferDialogs.load()).showTransfer(app, job));
}

export function startUndo(
  app: ConsoleState,
  change: Pick<LoggedEvent, 'key' | 'modRevision'>,
): void {
  app.attempt(async () => (await transferDialogs.load()).showUndo(app, change));
}

/**
 * Writes an earlier version of the open key. If the version had another type, the user sees the
 * differences first.
 */
export function startRestore(app: ConsoleState, open: OpenKey, version: KeyValue): void {
  const seen = open.kv;
  const from = textFromBytes(open.key);
  open.showVersion(undefined);
  app.attempt(async () => {
    // Binary and leased keys aren't part of a document, so they have no type to check.
    if (from !== undefined && (seen ?? version).lease === noLease) {
      const dialogs = await transferDialogs.load();
      const job = { kind: 'restore', from, exact: true, revision: version.modRevision } as const;
      if (await dialogs.mayChangeTypes(app.client, job)) return dialogs.showTransfer(app, job);
    }
    app.writer.start({
      key: open.key,
      seen,
      value: valueIn(version),
      outcome: 'was restored',
      isRestored: true,
    });
  });
}

export function startExport(app: ConsoleState, folder: string): void {
  app.attempt(async () => (await transferDialogs.load()).showExport(app, folder));
}
