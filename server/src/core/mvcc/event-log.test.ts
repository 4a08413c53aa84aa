import assert from 'node:assert/strict';
import { test } from 'node:test';
import { counterLimits, countFrom } from '../../../../test/support/old-counters.ts';
import type { KeyValue } from '../model.ts';
import { EventLog } from './event-log.ts';

for (const limit of [...counterLimits, 2 ** 52]) {
  test(`events are found, listed and dropped on both sides of position 2^${Math.log2(limit)}`, () => {
    const start = limit - 1_500;
    using _ = countFrom(start);
    const log = new EventLog();
    const events = Array.from({ length: 3_000 }, (_, at) => ({ modRevision: at + 2 }) as KeyValue);
    for (const event of events) log.append(event);
    log.publish();
    for (const dropped of [0, 700, 1_499, 1_501, 2_999]) {
      log.dropBefore(start + dropped);
      const left = events.slice(dropped);
      assert.deepEqual(
        left.map(({ modRevision }) => log.positionOf(modRevision)),
        left.map((_, at) => start + dropped + at),
      );
      assert.deepEqual(log.chunksFrom(log.firstPosition).flat(), left);
    }
  });
}
