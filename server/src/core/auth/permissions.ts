import type { ByteString } from '@lockstep/client/protocol';
import { type KeySpan, mergeSpans, singleKeySpan, spanAt, spanOf } from '../key-spans.ts';
import type { AuthPermission, AuthPermissions, KeyRange } from '../model.ts';

export class Permissions implements AuthPermissions {
  readonly #read: readonly KeySpan[];
  readonly #write: readonly KeySpan[];
  readonly isRoot: boolean;

  constructor(permissions: readonly AuthPermission[], isRoot: boolean) {
    this.isRoot = isRoot;
    const spansOf = (unwanted: AuthPermission['kind']): KeySpan[] =>
      permissions.filter(({ kind }) => kind !== unwanted).map(spanOf);
    this.#read = mergeSpans(spansOf('write'));
    this.#write = mergeSpans(spansOf('read'));
  }

  /**
   * Returns true if one permission, or several without a gap, cover the whole range. For an empty
   * range only the first key is checked.
   */
  permits(action: 'read' | 'write', range: KeyRange): boolean {
    if (this.isRoot) return true;
    const wanted = spanOf(range);
    const isEmpty = wanted.end !== undefined && wanted.end <= wanted.start;
    const { start, end } = isEmpty ? singleKeySpan(range.key) : wanted;
    const span = spanAt(action === 'read' ? this.#read : this.#write, start);
    if (span === undefined) return false;
    return span.end === undefined || (end !== undefined && end <= span.end);
  }

  readableParts(range: KeyRange): readonly KeyRange[] {
    if (this.isRoot) return [range];
    const wanted = spanOf(range);
    return this.#read.flatMap((span) => {
      const startsLater = span.start > wanted.start;
      const start = startsLater ? span.start : wanted.start;
      const endsFirst =
        wanted.end === undefined || (span.end !== undefined && span.end < wanted.end);
      const end = endsFirst ? span.end : wanted.end;
      if (end !== undefined && end <= start) return [];
      return { key: start as ByteString, rangeEnd: (end ?? '\0') as ByteString };
    });
  }

  /**
   * Returns true if the user may write every key in a sorted set. Checks only one key per permitted
   * range, because a lease may have a million keys.
   */
  mayWriteAll(keyFrom: (start: string) => string | undefined): boolean {
    if (this.isRoot) return true;
    for (let key = keyFrom(''); key !== undefined;) {
      const span = spanAt(this.#write, key);
      if (span === undefined) return false;
      key = span.end === undefined ? undefined : keyFrom(span.end);
    }
    return true;
  }
}

export const noPermissions = new Permissions([], false);

/** Returns true if the range is valid for a permission: it has a start key and isn't empty. */
export function isGrantable({ key, rangeEnd }: KeyRange): boolean {
  return key !== '' && (rangeEnd === '' || rangeEnd === '\0' || key < rangeEnd);
}
