import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PolicyError } from '../policy-error.ts';
import { zoneNamed } from './zone-time.ts';

/** Returns the first and the last occurrence of a local time, in UTC. */
function momentsOf(zone: string, time: string): string[] {
  const shown = Date.parse(`${time}Z`);
  const moments = [zoneNamed(zone).firstAt(shown), zoneNamed(zone).lastAt(shown)];
  return moments.map((at) => new Date(at).toISOString().slice(0, 16));
}

test('a regular local time has one occurrence', () => {
  for (const [zone, time, at] of [
    ['UTC', '2026-07-01T12:00', '2026-07-01T12:00'],
    ['Europe/Berlin', '2026-07-01T12:00', '2026-07-01T10:00'],
    ['Europe/Berlin', '2026-12-01T12:00', '2026-12-01T11:00'],
    ['Asia/Kathmandu', '2026-07-01T12:00', '2026-07-01T06:15'],
    ['Pacific/Kiritimati', '2026-07-01T12:00', '2026-06-30T22:00'],
    ['America/New_York', '2026-07-01T22:00', '2026-07-02T02:00'],
  ] as const) {
    assert.deepEqual(momentsOf(zone, time), [at, at], zone);
  }
});

test('a skipped local time is converted to the end of the gap', () => {
  for (const time of ['2026-03-29T02:00', '2026-03-29T02:30', '2026-03-29T02:59']) {
    const change = '2026-03-29T01:00';
    assert.deepEqual(momentsOf('Europe/Berlin', time), [change, change], time);
  }
  const york = ['2026-03-08T07:00', '2026-03-08T07:00'];
  assert.deepEqual(momentsOf('America/New_York', '2026-03-08T02:30'), york);
  // Daylight saving time begins with a gap of half an hour, from 02:00 to 02:30.
  const howe = ['2026-10-03T15:30', '2026-10-03T15:30'];
  assert.deepEqual(momentsOf('Australia/Lord_Howe', '2026-10-04T02:15'), howe);
  assert.deepEqual(momentsOf('Australia/Lord_Howe', '2026-10-04T02:30'), howe);
});

test('a time on a skipped day is converted to the end of that day', () => {
  const moved = ['2011-12-30T10:00', '2011-12-30T10:00'];
  assert.deepEqual(momentsOf('Pacific/Apia', '2011-12-30T12:00'), moved);
  assert.deepEqual(momentsOf('Pacific/Apia', '2011-12-31T00:00'), moved);
});

test('a repeated local time has a first and a last occurrence', () => {
  const both = ['2026-10-25T00:30', '2026-10-25T01:30'];
  assert.deepEqual(momentsOf('Europe/Berlin', '2026-10-25T02:30'), both);
  const from = ['2026-10-25T00:00', '2026-10-25T01:00'];
  assert.deepEqual(momentsOf('Europe/Berlin', '2026-10-25T02:00'), from);
  const after = ['2026-10-25T02:00', '2026-10-25T02:00'];
  assert.deepEqual(momentsOf('Europe/Berlin', '2026-10-25T03:00'), after);
  const york = ['2026-11-01T05:30', '2026-11-01T06:30'];
  assert.deepEqual(momentsOf('America/New_York', '2026-11-01T01:30'), york);
  const howe = ['2026-04-04T14:45', '2026-04-04T15:15'];
  assert.deepEqual(momentsOf('Australia/Lord_Howe', '2026-04-05T01:45'), howe);
});

test('wallTimeAt agrees with toLocaleString in every time zone', async () => {
  const names = Intl.supportedValuesOf('timeZone');
  assert.ok(names.length >= 300, `${names.length} zones`);
  const moment = fc.integer({ min: Date.UTC(2020, 0), max: Date.UTC(2060, 0) });
  await fc.assert(
    fc.property(fc.constantFrom(...names), moment, (name, at) => {
      const zone = zoneNamed(name);
      const shown = zone.wallTimeAt(at);
      // The Swedish locale uses the ISO 8601 date format.
      const text = new Date(at).toLocaleString('sv-SE', { timeZone: name });
      assert.equal(new Date(shown).toISOString().slice(0, 19).replace('T', ' '), text);
      const moments = [zone.firstAt(shown), zone.lastAt(shown)];
      assert.ok(moments.includes(at), `${name} ${at} is not in ${moments}`);
    }),
    { numRuns: 2_000 },
  );
});

test('zoneNamed returns one instance for any case of the name, and throws when the name is unknown', () => {
  assert.equal(zoneNamed('europe/berlin'), zoneNamed('Europe/Berlin'));
  for (const name of ['Mars/Phobos', '', '+02:00', 'Berlin', '2026', ' UTC']) {
    assert.throws(
      () => zoneNamed(name),
      (error) =>
        error instanceof PolicyError &&
        error.message.includes(
          `${JSON.stringify(name)} is not a valid time zone; use an IANA name`,
        ),
      name,
    );
  }
});
