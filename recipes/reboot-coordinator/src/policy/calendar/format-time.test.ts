import assert from 'node:assert/strict';
import { test } from 'node:test';
import { displayTimeZone } from './format-time.ts';

test('the times of a group are shown in the zone in which its windows are read', () => {
  const fleet = { timeZone: 'America/New_York' };
  const groups = [
    {},
    { windows: ['daily 02:00-04:00'] },
    { windows: ['daily 02:00-04:00 Asia/Tokyo'] },
  ];
  assert.deepEqual(
    groups.map((group) => displayTimeZone([group, fleet])),
    ['America/New_York', 'UTC', 'Asia/Tokyo'],
  );
});
