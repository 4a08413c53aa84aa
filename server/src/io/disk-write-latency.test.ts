import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { WriteLatency } from './disk-write-latency.ts';

function writes(speed: WriteLatency, clock: { ms: number }, count: number, tookMs: number): void {
  for (let write = 0; write < count; write++) {
    const ended = speed.started(100);
    clock.ms += tookMs;
    ended();
  }
}

describe('a write is expected to be fast', () => {
  it('only while recent writes were fast', () => {
    const clock = { ms: 0 };
    const speed = new WriteLatency(() => clock.ms);
    assert.equal(speed.isWithin(0.5, 100), false);
    writes(speed, clock, 50, 0.15);
    assert.equal(speed.isWithin(0.5, 100), true);
    writes(speed, clock, 1, 20);
    assert.equal(speed.isWithin(0.5, 100), false);
    writes(speed, clock, 10, 0.15);
    assert.equal(speed.isWithin(0.5, 100), false);
    writes(speed, clock, 40, 0.15);
    assert.equal(speed.isWithin(0.5, 100), true);
  });

  it('only if it is small', () => {
    const clock = { ms: 0 };
    const speed = new WriteLatency(() => clock.ms);
    writes(speed, clock, 50, 0.15);
    assert.equal(speed.isWithin(0.5, 1024 * 1024), false);
    const ended = speed.started(1024 * 1024);
    clock.ms += 100;
    ended();
    assert.equal(speed.isWithin(0.5, 100), true);
  });
});
