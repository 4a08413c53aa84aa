import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Schedule } from '../calendar/schedule.ts';
import { FleetGroup } from '../fleet/fleet-group.ts';
import { periodLengthOf } from './period-length.ts';

const minute = 60_000;
const now = Date.UTC(2027, 0, 4, 12);
const typed = { limit: { count: 1 }, canary: 'web', canaryForMs: 60 * minute };
const byDefault = { ...typed, isDefaultPeriod: true };
const until = (time: string) => ({ windows: [`daily 11:00-${time}`] });
const opened = (minutes: number, canaryForMs?: number) => ({
  opened: {
    by: 'ann',
    reason: 'CVE',
    at: now - 15 * minute,
    until: now + minutes * minute,
    canaryForMs,
  },
});

for (const [what, policy, minutes, fleet = {}] of [
  ['without a window', byDefault, 60],
  ['46 minutes before the window closes', { ...byDefault, ...until('12:46') }, 60],
  ['45 minutes before the window closes', { ...byDefault, ...until('12:45') }, 0],
  ["before the fleet's window closes", byDefault, 0, until('12:45')],
  ['before a blackout', { ...byDefault, blackouts: ['daily 12:30-13:00'] }, 0],
  [
    'in the first 15 minutes of a short window',
    { ...byDefault, windows: ['daily 11:46-12:15'] },
    60,
  ],
  ['after those', { ...byDefault, windows: ['daily 11:45-12:15'] }, 0],
  ['while the window is closed', { ...byDefault, ...until('11:30') }, 60],
  ['before an opening ends', { ...byDefault, ...until('11:30'), ...opened(45) }, 0],
  ['before an opening ends, without a window', { ...byDefault, ...opened(45) }, 60],
  ['if an opening extends the window', { ...byDefault, ...until('12:10'), ...opened(90) }, 60],
  ['if an operator typed it', { ...typed, ...until('12:45') }, 60],
  ['if 1.8 changed it', { ...byDefault, ...until('12:45'), canaryForMs: 90 * minute }, 90],
  ['if 1.8 changed the canary', { ...byDefault, ...until('12:45'), canary: 'early' }, 60],
  ['in an opening that shortens it', { ...typed, ...opened(45, 5 * minute) }, 5],
  ['after such an opening', { ...typed, ...opened(0, 5 * minute) }, 60],
  ['in an opening with a longer one', { ...typed, ...opened(240, 90 * minute) }, 60],
] as const) {
  test(`the canary period is ${minutes} minutes ${what}`, () => {
    const group = new FleetGroup('web');
    group.declare(policy);
    assert.equal(periodLengthOf(group, Schedule.of(fleet), now).forMs, minutes * minute);
  });
}
