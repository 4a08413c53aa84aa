import { invalid } from '@lockstep/client/internal';
import { groupPattern } from '../policy/records/keys.ts';

/** Returns the group name if it is valid. @throws InvalidError otherwise. */
export function checkedGroup(group: string): string {
  if (groupPattern.test(group)) return group;
  throw invalid(
    `invalid group ${JSON.stringify(group)}; use 1 to 64 letters, digits, ".", "_" and "-"`,
  );
}

/** Returns the host ID if it is valid. @throws InvalidError otherwise. */
export function checkedId(id: string): string {
  // `encodeURIComponent` throws for a lone surrogate.
  if (id.trim() !== '' && id.length <= 256 && !/\p{Surrogate}/u.test(id)) return id;
  throw invalid(`invalid host ID ${JSON.stringify(id)}; use 1 to 256 characters`);
}
