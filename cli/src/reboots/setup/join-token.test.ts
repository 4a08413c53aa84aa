import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeToken, encodeToken } from './join-token.ts';

const token = { endpoints: ['10.0.0.1:2379'], group: 'web', login: { name: 'a', password: 'b' } };
const text = encodeToken(token);

test('a token survives line breaks', () => {
  assert.deepEqual(decodeToken(text.replace(/.{20}/g, '$&\r\n ')), token);
});

test('no part of a token is a token', () => {
  for (let length = 0; length < text.length; length++)
    assert.equal(decodeToken(text.slice(0, length)), undefined, `${length} characters`);
});

test('a token cannot add a line to the settings of the agent', () => {
  assert.equal(decodeToken(encodeToken({ ...token, endpoints: ['a\nPATH=/tmp'] })), undefined);
});
