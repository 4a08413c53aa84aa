import type { ByteString } from '@lockstep/client/internal/protocol';
import type { Access, CurrentUser } from './current-user.ts';

export const noneVisible = 'none visible to you';
export const unreadableFolderText = 'You do not have permission to read this folder.';

/** Where a page has looked without finding anything. */
export interface Searched {
  readonly prefixes: readonly ByteString[];
  /** Why the last read failed, if it did. */
  readonly fault: string | undefined;
  /** True if a part of the read was denied, which the user's permissions may not have foretold. */
  readonly isPartial?: boolean;
}

/**
 * Chooses what a page says when it has found nothing. Only a successful read of all keys proves
 * that there is nothing, so every such statement goes through here.
 * @param texts what to say if the user may read all, some or none of the keys.
 * @returns undefined after a failed read, whose error says all that is known.
 */
export function absenceOf<Text>(
  user: CurrentUser,
  { prefixes, fault, isPartial = false }: Searched,
  texts: Readonly<Record<Access, Text>>,
): Text | undefined {
  const [access = 'all', other] = new Set(prefixes.map((prefix) => user.accessTo(prefix)));
  if (access === 'none' && other === undefined) return texts.none;
  if (fault !== undefined) return undefined;
  return texts[other === undefined && !isPartial ? access : 'some'];
}
