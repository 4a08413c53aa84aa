/** Classifies each kind of history entry. A new kind doesn't compile until it has a row here. */
import type { HistoryKind } from '../records/record-types.ts';

interface HistoryTraits {
  /** Whether webhooks receive such history entries by default. */
  readonly isNotified: boolean;
  /** What the alert is about, or undefined if the entry doesn't ask an operator to act. */
  readonly alertSubject: 'host' | 'group' | 'version' | undefined;
  /** Whether the entry ends a reboot or a problem, so that a recurrence is reported again. */
  readonly resolves: boolean;
}

const historyTraits: Readonly<Record<HistoryKind, HistoryTraits>> = {
  granted: { isNotified: true, alertSubject: undefined, resolves: false },
  done: { isNotified: true, alertSubject: undefined, resolves: true },
  'given back': { isNotified: true, alertSubject: 'host', resolves: false },
  failed: { isNotified: true, alertSubject: 'host', resolves: false },
  overdue: { isNotified: true, alertSubject: 'host', resolves: false },
  'breaker open': { isNotified: true, alertSubject: 'group', resolves: false },
  released: { isNotified: true, alertSubject: undefined, resolves: true },
  'unknown group': { isNotified: true, alertSubject: 'group', resolves: false },
  'id in use twice': { isNotified: true, alertSubject: 'host', resolves: false },
  'unplanned reboot': { isNotified: true, alertSubject: undefined, resolves: false },
  quarantined: { isNotified: true, alertSubject: 'host', resolves: false },
  'version blocked': { isNotified: true, alertSubject: 'version', resolves: false },
  'stands still': { isNotified: true, alertSubject: 'group', resolves: false },
  'cannot tell': { isNotified: true, alertSubject: 'host', resolves: false },
  'long wait': { isNotified: true, alertSubject: 'host', resolves: false },
  draining: { isNotified: false, alertSubject: undefined, resolves: false },
  rebooting: { isNotified: false, alertSubject: undefined, resolves: false },
  verifying: { isNotified: false, alertSubject: undefined, resolves: false },
  decommissioned: { isNotified: false, alertSubject: undefined, resolves: true },
  confirmed: { isNotified: false, alertSubject: undefined, resolves: true },
  paused: { isNotified: false, alertSubject: undefined, resolves: false },
  resumed: { isNotified: false, alertSubject: undefined, resolves: true },
  ordered: { isNotified: false, alertSubject: undefined, resolves: true },
  'group set': { isNotified: false, alertSubject: undefined, resolves: false },
  'group removed': { isNotified: false, alertSubject: undefined, resolves: false },
  'fleet set': { isNotified: false, alertSubject: undefined, resolves: false },
  imported: { isNotified: false, alertSubject: undefined, resolves: false },
  installing: { isNotified: false, alertSubject: undefined, resolves: false },
  running: { isNotified: false, alertSubject: undefined, resolves: false },
  resolved: { isNotified: false, alertSubject: undefined, resolves: true },
};

const unknownKind: HistoryTraits = { isNotified: false, alertSubject: undefined, resolves: false };

/** Also accepts unknown kinds, which a newer version may have written. */
export function historyTraitsOf(kind: HistoryKind): HistoryTraits {
  return Object.hasOwn(historyTraits, kind) ? historyTraits[kind] : unknownKind;
}

/** The default value of `NotifierOptions.kinds`. */
export const notifiedKinds: readonly HistoryKind[] = (
  Object.keys(historyTraits) as HistoryKind[]
).filter((kind) => historyTraits[kind].isNotified);
