import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientStream } from './client-stream.ts';
import { OpenStreams } from './open-streams.ts';

test('a stream is found by its number, also after thousands of later streams', () => {
  const open = new OpenStreams();
  const streamOf = (id: number) => ({ id }) as ClientStream;
  const lasting = [1, 3].map(streamOf);
  for (const stream of lasting) open.add(stream.id, stream);
  for (let id = 5; id < 10_001; id += 2) {
    const stream = streamOf(id);
    open.add(id, stream);
    assert.equal(open.get(id), stream);
    open.delete(stream);
    assert.equal(open.get(id), undefined);
  }
  const last = streamOf(10_001);
  open.add(last.id, last);
  assert.deepEqual(open.all(), [...lasting, last]);
  assert.deepEqual([open.get(1), open.get(3)], lasting);
  for (const stream of lasting) {
    open.delete(stream);
    open.delete(stream);
  }
  assert.deepEqual([open.get(1), open.size], [undefined, 1]);
});
