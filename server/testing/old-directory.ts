/** Lets this project's own simulations found a cluster that looks as if it had run for years. */
import { counterStart } from '@lockstep/client/internal/protocol';
import { membershipOf } from '../src/core/raft/membership.ts';
import { Machine } from '../src/core/state-machine.ts';
import type { Disk } from '../src/io-interfaces.ts';
import {
  type BootstrapOptions,
  buildOf,
  createWithState,
  genesisIndex,
  genesisTerm,
  openDirectory,
} from '../src/member/bootstrap.ts';

/** Returns the log index at which a simulated cluster is founded. */
export function foundingIndex(): number {
  return counterStart.value + genesisIndex;
}

/** Moves an empty state to a simulated cluster's first revision, with the earlier ones compacted. */
export function atFoundingRevision(machine: Machine): Machine {
  machine.store.restored(counterStart.value + machine.store.revision, counterStart.value);
  machine.archive.clear(machine.store);
  return machine;
}

/**
 * Like `openDirectory`, but a founding member's index and revision begin at `counterStart`. Use it
 * only for a host's first start, since a member that loses its disk later starts from nothing.
 */
export function openFirstDirectory(
  disk: Disk,
  options: BootstrapOptions,
  ready: Parameters<typeof openDirectory>[2],
): void {
  if (counterStart.value === 0 || !options.founding || disk.list().length > 0) {
    return openDirectory(disk, options, ready);
  }
  const machine = atFoundingRevision(new Machine(options.members, buildOf(options)));
  const membership = membershipOf(options.members.map(({ memberId }) => memberId));
  const snapshot = { index: foundingIndex(), term: genesisTerm, membership };
  createWithState(disk, options, { snapshot, machine }, ready);
}
