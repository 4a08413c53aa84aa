import assert from 'node:assert/strict';
import test from 'node:test';
import { formatWatchEvents } from '@lockstep/client/internal/protocol';
import { SharedEvents } from './shared-events.ts';

test('connections share a frame only if their watch IDs and events are the same', () => {
  const shared = new SharedEvents();
  const bodies = ['"revision":2,"events":[]', '"revision":3,"events":["é"]'];
  const notifications = bodies.flatMap((body) => [[1], [2], [1, 2]].map((ids) => [ids, body]));
  const rounds = [1, 2, 3].map(() => notifications.map((one) => shared.messageOf(...one)));
  for (const [index, [ids, body]] of notifications.entries()) {
    const [first, second, third] = rounds.map((messages) => messages[index]);
    const text = formatWatchEvents(ids, body);
    assert.deepEqual([first.text, second.text, third.text], [text, text, text]);
    assert.equal(first.frame, undefined, 'a single watcher needs no copy');
    if (ids.length > 1) continue;
    assert.equal(second.frame.subarray(2).toString(), text);
    assert.equal(third.frame, second.frame);
  }
});
