import assert from 'node:assert/strict';
import test from 'node:test';
import { RequestError } from './errors.ts';
import {
  formatError,
  formatNotification,
  formatRequest,
  formatResult,
  formatWatchEvents,
} from './frame.ts';
import { parseClientFrame } from './parse-request.ts';

const header = { clusterId: '1', memberId: '2', revision: 3, term: 4 };

test('[W-3] formatRequest() and parseClientFrame() are inverse', () => {
  for (const id of [1, 'a "quoted" id', null]) {
    const params = { key: 'k\n', value: { base64: '/w==' } };
    const call = parseClientFrame(JSON.parse(formatRequest(id, 'kv.put', params)));
    assert.deepEqual(call, { id, method: 'kv.put', params, fault: undefined });
  }
});

test('[W-3] a response has the id of its request, and a result or an error', () => {
  assert.deepEqual(JSON.parse(formatResult('x', { header })), {
    jsonrpc: '2.0',
    id: 'x',
    result: { header },
  });
  const error = new RequestError('compacted', undefined, { compactRevision: 9 }).toWire();
  assert.deepEqual(JSON.parse(formatError(null, error)), { jsonrpc: '2.0', id: null, error });
});

test('[W-42] the error `compacted` contains the compact revision', () => {
  const error = new RequestError('compacted', undefined, { compactRevision: 9 }).toWire();
  assert.equal(error.data.compactRevision, 9);
  assert.ok(!('compactRevision' in new RequestError('timeout').toWire().data));
});

test('[W-32] formatWatchEvents() returns the same text as formatNotification()', () => {
  const params = { watchIds: [1, 20], revision: 5, events: [] };
  assert.equal(
    formatWatchEvents(params.watchIds, '"revision":5,"events":[]'),
    formatNotification('watch.events', params),
  );
});
