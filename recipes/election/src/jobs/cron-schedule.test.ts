import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CronSchedule } from './cron-schedule.ts';

for (const [cron, range] of [
  ['0 0/5 * * * *', '0 */5 * * * *'],
  ['5/15 * * * *', '5-59/15 * * * *'],
  ['0 3 2/10 * *', '0 3 2-31/10 * *'],
]) {
  test(`"${cron}" runs at the same times as "${range}"`, () => {
    const [given, expected] = [cron, range].map((text) => new CronSchedule(text, 'Europe/Berlin'));
    for (let [at, runs] = [0, 0]; runs < 20; runs++) {
      assert.equal(given.next(at), expected.next(at));
      at = given.next(at);
    }
  });
}
