import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storedCalendar } from './normalize-window.ts';
import { Schedule } from './schedule.ts';

const stored = (text: string) => storedCalendar({ windows: [text] }).windows;

test('windows as people type them are stored in the spelling of parseWindow', () => {
  for (const [typed, ...expected] of [
    ['Mon-Fri 02:00-04:00', 'Mon..Fri 02:00-04:00'],
    ['Mon - Fri 02:00 – 04:00 Europe/Berlin', 'Mon..Fri 02:00-04:00 Europe/Berlin'],
    ['su,sa 02:00-04:00', 'Sun,Sat 02:00-04:00'],
    ['mo-we, Fridays 02:00-04:00', 'Mon..Wed,Fri 02:00-04:00'],
    ['weekdays 22:00-24:00', 'Mon..Fri 22:00-24:00'],
    ['weekends 00:00-24:00', 'Sat,Sun 00:00-24:00'],
    ['every day 2am-4:30 PM', 'daily 02:00-16:30'],
    ['2nd Tues 02:00-04:00', '2nd Tue 02:00-04:00'],
    ['day 1-7 02:00-04:00', 'day 1..7 02:00-04:00'],
    ['2026-12-20 - 2027-01-02 00:00-24:00', '2026-12-20..2027-01-02 00:00-24:00'],
    ['2026-12-24 18:00 - 2026-12-27 08:00', '2026-12-24 18:00..2026-12-27 08:00'],
    ['Sat 22:00-Sun 06:00', 'Sat 22:00-24:00', 'Sun 00:00-06:00'],
    ['Sat 22:00 - Sun 00:00', 'Sat 22:00-24:00'],
    ['monday..friday 2:00-4:00', 'monday..friday 2:00-4:00'],
  ]) {
    assert.deepEqual(stored(typed ?? ''), expected, typed);
  }
});

test('a span over several days is open without interruption', () => {
  const windows = stored('Fri 10pm - Mon 6am UTC');
  assert.deepEqual(windows, [
    'Fri 22:00-24:00 UTC',
    'Sat..Sun 00:00-24:00 UTC',
    'Mon 00:00-06:00 UTC',
  ]);
  const friday = Date.parse('2026-12-18T22:00:00Z');
  assert.deepEqual(Schedule.of({ windows: windows ?? [] }).at(friday), {
    isOpen: true,
    until: Date.parse('2026-12-21T06:00:00Z'),
  });
});

test('ambiguous and invalid windows are rejected with a remedy', () => {
  for (const [typed = '', remedy = ''] of [
    ['Mon 2-4am', '02:00-16:00'],
    ['Mon 2:00-4pm', '02:00-16:00'],
    ['Mon 10pm-6', '02:00-16:00'],
    ['Mon 12am-4am', 'use 00:00 for midnight or 12:00 for noon'],
    ['Mon 14pm-4am', 'use 00:00 to 24:00'],
    ['02:00-04:00', 'put "daily" before the time range'],
    ['Mon-Fri', 'expected something like Mon..Fri 02:00-04:00'],
    ['Mon 24:00-04:00', 'use 00:00 on the next day'],
    ['Mon 22:00 - Mon 06:00', 'ends before it starts'],
    ['Mon Tue Wed 02:00-04:00', 'separate days with commas'],
    ['Mon-Fri 02:00-04:00 CEST', 'use Europe/Berlin'],
  ]) {
    assert.throws(
      () => stored(typed),
      (error: Error) => error.message.includes(remedy),
      typed,
    );
  }
});
