import type { KeyValue } from '@lockstep/client';
import { noLease, textFromBytes } from '@lockstep/client/protocol';
import type { Console } from '../console-state.ts';
import { type OpenKey, valueIn } from '../editor/open-key.ts';
import type { LoggedEvent } from '../history/event-log.ts';
import { LazyModule } from '../page/lazy-module.ts';
import type { BulkOperation } from './bulk-comparisons.ts';

export const transferDialogs = new LazyModule(() => import('./dialog-view.ts'));

export function startTransfer(console: Console, job: BulkOperation): void {
  console.attempt(async () => (await transferDialogs.load()).showTransfer(console, job));
}

export function startUndo(
  console: Console,
  change: Pick<LoggedEvent, 'key' | 'modRevision'>,
): void {
  console.attempt(async () => (await transferDialogs.load()).showUndo(console, change));
}

/** Writes an earlier version of the open key. If the version had another type, the user sees the differences first. */
export function startRestore(console: Console, open: OpenKey, version: KeyValue): void {
  const seen = open.kv;
  const from = textFromBytes(open.key);
  open.showVersion(undefined);
  console.attempt(async () => {
    // Binary and leased keys aren't part of a document, so they have no type to check.
    if (from !== undefined && (seen ?? version).lease === noLease) {
      const dialogs = await transferDialogs.load();
      const job = { kind: 'restore', from, exact: true, revision: version.modRevision } as const;
      if (await dialogs.mayChangeTypes(console.client, job))
        return dialogs.showTransfer(console, job);
    }
    console.writer.start({ key: open.key, seen, value: valueIn(version), outcome: 'was restored' });
  });
}

export function startExport(console: Console, folder: string): void {
  console.attempt(async () => (await transferDialogs.load()).showExport(console, folder));
}
