import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString, PermissionKind } from '@lockstep/client/protocol';
import fc from 'fast-check';
import { LeaseTable } from '../lease/lease-table.ts';
import type { AuthPermission, KeyRange } from '../model.ts';
import { isPermittable, noRights, Rights } from './rights.ts';

const bytes = (text: string): ByteString => text as ByteString;
const range = (key: string, rangeEnd = ''): KeyRange => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});
const grant = (kind: PermissionKind, key: string, rangeEnd = ''): AuthPermission => ({
  kind,
  ...range(key, rangeEnd),
});
const rightsOf = (...permissions: AuthPermission[]) => new Rights(permissions, false);

test("permissions for a single key do not include later keys", () => {
  const rights = rightsOf(grant('read', 'a'));
  assert.ok(rights.permits('read', range('a')));
  assert.ok(!rights.permits('read', range('a', '\0')));
  assert.ok(!rights.permits('read', range('a', 'b')));
  assert.ok(!rights.permits('read', range('a\0')));
  assert.ok(!rights.permits('write', range('a')));
});

test("permissions for adjacent ranges cover their union", () => {
  const rights = rightsOf(
    grant('readwrite', 'a', 'c'),
    grant('read', 'c'),
    grant('read', 'c\0', 'f'),
  );
  assert.ok(rights.permits('read', range('a', 'f')));
  assert.ok(rights.permits('write', range('a', 'c')));
  assert.ok(!rights.permits('write', range('a', 'd')));
  assert.ok(!rights.permits('read', range('a', 'f\0')));
});

test("permissions for ranges with a one-key gap do not cover a range across the gap", () => {
  const rights = rightsOf(grant('read', 'a', 'c'), grant('read', 'c\0', '\0'));
  assert.ok(!rights.permits('read', range('a', 'd')));
  assert.ok(!rights.permits('read', range('c')));
  assert.ok(rights.permits('read', range('c\0', '\0')));
});

test('a write permission does not permit reading', () => {
  assert.ok(!rightsOf(grant('write', 'a', 'z')).permits('read', range('b')));
});

test("root has all permissions, and an unknown user has none", () => {
  assert.ok(new Rights([], true).permits('write', range('\0', '\0')));
  assert.ok(!noRights.permits('read', range('a')));
});

test("permissions cannot be granted for an empty range", () => {
  assert.ok(isPermittable(range('a')) && isPermittable(range('\0', '\0')));
  for (const bad of [range(''), range('', 'b'), range('b', 'a'), range('a', 'a')]) {
    assert.ok(!isPermittable(bad), JSON.stringify(bad));
  }
});

test("merged permissions match the individual permissions for every key", () => {
  // All keys of up to three letters from this alphabet. They include every boundary and its neighbours.
  const letters = ['\0', 'a', 'b'];
  const words = (length: number): string[] =>
    length === 0 ? [''] : words(length - 1).flatMap((word) => letters.map((one) => word + one));
  const keys = [1, 2, 3].flatMap(words).sort();
  const key = fc.constantFrom(...[1, 2].flatMap(words));
  const end = fc.oneof(fc.constant(''), fc.constant('\0'), key);
  const ranges = fc.tuple(key, end).map(([first, last]) => range(first, last));
  const holds = ({ key: first, rangeEnd: last }: KeyRange, one: string): boolean =>
    last === '' ? one === first : one >= first && (last === '\0' || one < last);
  const permissions = fc.array(
    fc
      .tuple(fc.constantFrom<PermissionKind>('read', 'write', 'readwrite'), ranges)
      .filter(([, granted]) => isPermittable(granted))
      .map(([kind, granted]) => ({ kind, ...granted })),
    { maxLength: 6 },
  );
  const seen = { permitted: 0, denied: 0 };
  fc.assert(
    fc.property(
      permissions,
      fc.constantFrom<'read' | 'write'>('read', 'write'),
      ranges,
      (granted, action, request) => {
        const decided = new Rights(granted, false).permits(action, request);
        const wanted = keys.filter((one) => holds(request, one));
        const expected = (wanted.length > 0 ? wanted : [request.key]).every((one) =>
          granted.some(
            (each) => (each.kind === action || each.kind === 'readwrite') && holds(each, one),
          ),
        );
        // The model has a finite set of keys, so it cannot represent a range without an end.
        const beyond = granted.some(
          (each) => each.rangeEnd === '\0' && (each.kind === action || each.kind === 'readwrite'),
        );
        if (request.rangeEnd === '\0' && !beyond) assert.ok(!decided);
        else assert.equal(decided, expected, JSON.stringify({ granted, action, request }));
        seen[decided ? 'permitted' : 'denied']++;
      },
    ),
    { numRuns: 20_000, seed: 8 },
  );
  assert.ok(seen.permitted > 1_000 && seen.denied > 1_000, JSON.stringify(seen));
});

test('the check of a lease looks at one key for each permission', () => {
  const range = (kind, key, rangeEnd) => ({ kind, key, rangeEnd });
  const rights = new Rights(
    [range('write', 'a', 'b'), range('read', 'b', 'c'), range('readwrite', 'c', 'd')],
    false,
  );
  const own = Array.from({ length: 1_000 }, (_, at) => `${'ac'[at % 2]}${at}`);
  for (const other of [[], ['0'], ['b'], ['d']]) {
    const leases = new LeaseTable();
    for (const key of [...own, ...other]) leases.attach('1', key);
    let looks = 0;
    const keyFrom = (start) => {
      looks++;
      return leases.keyFrom('1', start);
    };
    assert.equal(rights.mayWriteAll(keyFrom), other.length === 0);
    assert.ok(looks <= 3);
  }
});
