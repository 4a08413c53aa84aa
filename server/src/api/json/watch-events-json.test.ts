import assert from 'node:assert/strict';
import test from 'node:test';
import {
  type ByteString,
  limits,
  type WatchEventsParams,
} from '@lockstep/client/internal/protocol';
import type { WatchBatch } from '../../store.ts';
import { batchFragments, batchJson } from './watch-events-json.ts';

function batchOf(...valueBytes: number[]): WatchBatch {
  const events = valueBytes.map((bytes, at) => ({
    kv: {
      key: `k${at}` as ByteString,
      value: 'x'.repeat(bytes) as ByteString,
      createRevision: 5,
      modRevision: 5,
      version: 1,
      lease: '0',
    },
    prevKv: undefined,
  }));
  return { revision: 5, events, more: false };
}

function parsed(body: string): Omit<WatchEventsParams, 'watchIds'> {
  return JSON.parse(`{${body}}`);
}

test('[W-38] a small revision is sent as one notification without the fragment flag', () => {
  const batch = batchOf(10, 20);
  const [only, ...others] = batchFragments(batch);
  assert.deepEqual(others, []);
  assert.equal(only, batchJson(batch));
  assert.deepEqual(Object.keys(parsed(batchJson(batch))), ['revision', 'events']);
});

test('[W-38] a large revision is split between events, and all parts but the last have the fragment flag', () => {
  const third = Math.floor(limits.chunkBytesMax / 3);
  const batch = batchOf(third, third, third, third, 2 * limits.chunkBytesMax, 1);
  const parts = batchFragments(batch).map(parsed);
  assert.deepEqual(
    parts.map(({ events, fragment }) => [events.map(({ kv }) => kv.key), fragment]),
    [
      [['k0', 'k1'], true],
      [['k2', 'k3'], true],
      [['k4'], true],
      [['k5'], undefined],
    ],
  );
  assert.deepEqual(
    parts.flatMap(({ events }) => events),
    parsed(batchJson(batch)).events,
  );
  assert.ok(parts.every(({ revision }) => revision === 5));
});

test('[W-32] the fragments of a batch are encoded once and cached', () => {
  const batch = batchOf(limits.chunkBytesMax, limits.chunkBytesMax);
  assert.equal(batchFragments(batch), batchFragments(batch));
  assert.equal(batchFragments(batch).length, 2);
});
