import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metadataOf, subprotocolToken } from './request-metadata.ts';

test('the Authorization header sets the metadata `authorization`, unchanged, and `token`, without Bearer', () => {
  const metadata = metadataOf({ authorization: 'Bearer abc.1' });
  assert.equal(metadata('authorization'), 'Bearer abc.1');
  assert.equal(metadata('token'), 'abc.1');
  assert.equal(metadataOf({ authorization: 'abc.1' })('token'), 'abc.1');
  assert.equal(metadataOf({})('token'), undefined);
});

test('a Grpc-Metadata-X header sets the metadata `x` and takes precedence over Authorization', () => {
  const headers = { 'grpc-metadata-token': 't', 'grpc-metadata-hasleader': 'true' };
  const metadata = metadataOf({ ...headers, authorization: 'other', hasleader: 'false' });
  assert.equal(metadata('token'), 't');
  assert.equal(metadata('hasleader'), 'true');
  assert.equal(metadata('host'), undefined);
});

test('the first value is used when a metadata header is repeated', () => {
  assert.equal(metadataOf({ 'grpc-metadata-token': 'abc.1, abc.2' })('token'), 'abc.1');
});

test('a web page can send its token as a WebSocket subprotocol', () => {
  const token = (offer: string) => subprotocolToken({ 'sec-websocket-protocol': offer });
  assert.equal(token('Bearer, abc.1'), 'Bearer abc.1');
  assert.equal(token('Bearer,abc.1'), 'Bearer abc.1');
  assert.equal(token('lockstep.v1'), undefined);
  assert.equal(subprotocolToken({}), undefined);
});
