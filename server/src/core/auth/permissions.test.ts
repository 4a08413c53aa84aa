import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString, PermissionKind } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import { LeaseTable } from '../lease/lease-table.ts';
import type { AuthPermission, KeyRange } from '../model.ts';
import { isGrantable, noPermissions, Permissions } from './permissions.ts';

const bytes = (text: string): ByteString => text as ByteString;
const range = (key: string, rangeEnd = ''): KeyRange => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});
const grant = (kind: PermissionKind, key: string, rangeEnd = ''): AuthPermission => ({
  kind,
  ...range(key, rangeEnd),
});
const permissionsOf = (...permissions: AuthPermission[]) => new Permissions(permissions, false);

test('permissions for a single key do not include later keys', () => {
  const permissions = permissionsOf(grant('read', 'a'));
  assert.ok(permissions.permits('read', range('a')));
  assert.ok(!permissions.permits('read', range('a', '\0')));
  assert.ok(!permissions.permits('read', range('a', 'b')));
  assert.ok(!permissions.permits('read', range('a\0')));
  assert.ok(!permissions.permits('write', range('a')));
});

test('permissions for adjacent ranges cover their union', () => {
  const permissions = permissionsOf(
    grant('readwrite', 'a', 'c'),
    grant('read', 'c'),
    grant('read', 'c\0', 'f'),
  );
  assert.ok(permissions.permits('read', range('a', 'f')));
  assert.ok(permissions.permits('write', range('a', 'c')));
  assert.ok(!permissions.permits('write', range('a', 'd')));
  assert.ok(!permissions.permits('read', range('a', 'f\0')));
});

test('permissions for ranges with a one-key gap do not cover a range across the gap', () => {
  const permissions = permissionsOf(grant('read', 'a', 'c'), grant('read', 'c\0', '\0'));
  assert.ok(!permissions.permits('read', range('a', 'd')));
  assert.ok(!permissions.permits('read', range('c')));
  assert.ok(permissions.permits('read', range('c\0', '\0')));
});

test('a write permission does not permit reading', () => {
  assert.ok(!permissionsOf(grant('write', 'a', 'z')).permits('read', range('b')));
});

test('root has all permissions, and an unknown user has none', () => {
  assert.ok(new Permissions([], true).permits('write', range('\0', '\0')));
  assert.ok(!noPermissions.permits('read', range('a')));
});

test('permissions cannot be granted for an empty range', () => {
  assert.ok(isGrantable(range('a')) && isGrantable(range('\0', '\0')));
  for (const bad of [range(''), range('', 'b'), range('b', 'a'), range('a', 'a')]) {
    assert.ok(!isGrantable(bad), JSON.stringify(bad));
  }
});

test('merged permissions match the individual permissions for every key', async () => {
  // All keys of up to three letters from this alphabet. They include every boundary and its
  // neighbors.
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
      .filter(([, granted]) => isGrantable(granted))
      .map(([kind, granted]) => ({ kind, ...granted })),
    { maxLength: 6 },
  );
  const seen = { permitted: 0, denied: 0 };
  await fc.assert(
    fc.property(
      permissions,
      fc.constantFrom<'read' | 'write'>('read', 'write'),
      ranges,
      (granted, action, request) => {
        const decided = new Permissions(granted, false).permits(action, request);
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
  const permissions = new Permissions(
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
    assert.equal(permissions.mayWriteAll(keyFrom), other.length === 0);
    assert.ok(looks <= 3);
  }
});
