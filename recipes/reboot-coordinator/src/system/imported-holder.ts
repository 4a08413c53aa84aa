import type { OtherCoordinator } from '../policy/records/imported-slots.ts';
import { applicationMachineId } from './machine-id.ts';

export interface ImportedHolder {
  readonly id: string;
  /** The ID in the other reboot coordinator, if different. */
  readonly was?: string | undefined;
}

/**
 * Converts the ID of a slot holder. Locksmith uses machine IDs; agents and FleetLock clients use a
 * hash of the machine ID.
 */
export function importedHolder(from: OtherCoordinator, id: string): ImportedHolder {
  return from === 'locksmith' && /^[0-9a-f]{32}$/i.test(id)
    ? { id: applicationMachineId(id), was: id }
    : { id };
}
