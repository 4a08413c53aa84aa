/** The kind of a block. Also a metric label, so the set must stay small. */
export type BlockKind =
  | 'unreadable'
  | 'clock'
  | 'no_coordinator'
  | 'undeclared_group'
  | 'paused'
  | 'window_closed'
  | 'breaker_open'
  | 'gap'
  | 'full'
  | 'zone_full'
  | 'fleet_full'
  | 'members'
  | 'quarantined'
  | 'version_blocked'
  | 'canary'
  | 'condition'
  | 'absent'
  | 'later'
  | 'behind'
  | 'next';

/** A reason why a slot is not granted. `until` is set if the reason expires by itself or is checked again then. */
export interface Block {
  readonly kind: BlockKind;
  readonly message: string;
  readonly until?: number | undefined;
  /** Whether the reason lasts until somebody repairs something or gives an order. Not set for a pause. */
  readonly isLasting?: true | undefined;
}

export function present(blocks: readonly (Block | undefined)[]): Block[] {
  return blocks.filter((block) => block !== undefined);
}

export function lasting(kind: BlockKind, message: string): Block {
  return { kind, message, isLasting: true };
}

/** An operator can order a host to reboot although its windows are closed. */
export function isOfWindows({ kind }: Block): boolean {
  return kind === 'window_closed' || kind === 'clock';
}
