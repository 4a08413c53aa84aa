import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { Reader, Writer } from '../base/codec.ts';
import { readMessage, writeMessage } from './log-codec.ts';
import { bit, bytes, count, Message, since } from './message-schema.ts';

const key = 'k' as ByteString;
const old = new Message({ key: bytes(1), isOld: bit(2) });
const extended = new Message({ ...old.shape, isNew: since(5, bit(3)), ttl: since(6, count(4)) });

test('a message needs the cluster version of its latest field', () => {
  const versionOf = (fields: object) => extended.versionOf(extended.of({ key, ...fields }));
  assert.equal(versionOf({}), 1);
  assert.equal(versionOf({ isNew: true }), 5);
  assert.equal(versionOf({ isNew: true, ttl: 1 }), 6);
});

test('a message that needs no new field has the same bytes in the log as before', () => {
  const bytesOf = <Value extends object>(described: Message<Value>, message: Value) => {
    const writer = new Writer();
    writeMessage(writer, described, message, 4);
    return writer.finish();
  };
  const message = extended.of({ key, isOld: true });
  const written = bytesOf(extended, message);
  assert.deepEqual(written, bytesOf(old, old.of({ key, isOld: true })));
  assert.deepEqual(readMessage(new Reader(written), extended, 4), message);
});

test('new fields are in the log from their cluster version on', () => {
  for (const [version, fields] of [
    [5, { isNew: true }],
    [6, { isNew: true, ttl: 7 }],
  ] as const) {
    const writer = new Writer();
    const message = extended.of({ key, ...fields });
    writeMessage(writer, extended, message, version);
    assert.deepEqual(readMessage(new Reader(writer.finish()), extended, version), message);
  }
});
