import assert from 'node:assert/strict';
import test from 'node:test';
import { RequestError } from './errors.ts';
import { limits } from './limits.ts';
import { methodNames, parseParams } from './params.ts';
import { type ClientCall, parseClientFrame, parseMethod } from './parse-request.ts';

function errorOf(run: () => unknown): { code: string; message: string } {
  try {
    run();
  } catch (error) {
    assert.ok(error instanceof RequestError);
    return { code: error.code, message: error.message };
  }
  assert.fail('no error was thrown');
}

function single(text: string): ClientCall {
  const call = parseClientFrame(JSON.parse(text));
  assert.ok(!Array.isArray(call));
  return call;
}

test('[W-6] an unknown param is rejected with the most similar valid name', () => {
  const { code, message } = errorOf(() => parseParams('watch.create', { prefx: 'a' }));
  assert.equal(code, 'invalid_params');
  assert.equal(message, 'params.prefx is not a parameter of watch.create; did you mean prefix?');
});

test('[W-6] an unknown param is rejected with all valid names if none is similar', () => {
  const { message } = errorOf(() => parseParams('kv.put', { color: 'red' }));
  assert.match(
    message,
    /params\.color is not a parameter of kv\.put; valid parameters are key, value, lease, prevKv/,
  );
  const { message: none } = errorOf(() => parseParams('lease.list', { all: true }));
  assert.match(none, /lease\.list has no parameters/);
});

test('[W-6] a param of the wrong type is rejected with its value and the expected type', () => {
  const cases: [() => unknown, RegExp][] = [
    [
      () => parseParams('kv.range', { limit: 'ten' }),
      /limit must be a whole number.*the string "ten"/,
    ],
    [
      () => parseParams('kv.range', { limit: -1 }),
      /limit must be a whole number, 0 or greater; got -1/,
    ],
    [() => parseParams('kv.range', { limit: 1.5 }), /got 1\.5/],
    [() => parseParams('kv.range', { limit: null }), /got null/],
    [
      () => parseParams('kv.range', { serializable: 'yes' }),
      /must be true or false; got the string/,
    ],
    [() => parseParams('kv.put', { key: 1, value: '' }), /key must be a string, or .*; got 1$/],
    [
      () => parseParams('kv.put', { key: 'a', value: ['b'] }),
      /value must be .*; got an array of length 1/,
    ],
    [() => parseParams('kv.put', { key: 'a', value: { base64: 1 } }), /got an object with base64/],
    [
      () => parseParams('kv.put', { key: { base64: '', x: 1 }, value: '' }),
      /got an object with base64, x/,
    ],
    [
      () => parseParams('maintenance.moveLeader', { targetId: 7 }),
      /decimal number in a string.*got 7/,
    ],
    [
      () => parseParams('kv.put', ['a', 'b']),
      /must be an object with named parameters; got an array of length 2/,
    ],
    [
      () => parseParams('kv.put', { value: 'a' }),
      /params\.key is missing: kv\.put requires a string/,
    ],
  ];
  for (const [run, pattern] of cases) {
    const { code, message } = errorOf(run);
    assert.equal(code, 'invalid_params');
    assert.match(message, pattern);
  }
});

test('[W-6] names of Object.prototype members are rejected as unknown params', () => {
  const raw = JSON.parse('{"key":"a","value":"b","__proto__":{"prevKv":true}}');
  assert.match(errorOf(() => parseParams('kv.put', raw)).message, /params\.__proto__ is not/);
  assert.match(errorOf(() => parseParams('kv.put', { constructor: 1 })).message, /constructor/);
});

test('[W-21] numbers above 2^53 - 1 are lowered to 2^53 - 1', () => {
  const raw = JSON.parse('{"key":"a","revision":9223372036854775807,"limit":1e400}');
  const params = parseParams('kv.range', raw);
  assert.equal(params.revision, Number.MAX_SAFE_INTEGER);
  assert.equal(params.limit, Number.MAX_SAFE_INTEGER);
});

test('[W-21] ids are decimal strings', () => {
  assert.equal(parseParams('maintenance.moveLeader', { targetId: '-42' }).targetId, '-42');
  errorOf(() => parseParams('maintenance.moveLeader', { targetId: '0x7' }));
});

test('missing params are treated as an empty object', () => {
  assert.deepEqual(parseParams('maintenance.status', undefined), {});
});

test('[W-6] an unknown method is rejected with the most similar valid name', () => {
  assert.match(
    errorOf(() => parseMethod('kv.putt')).message,
    /"kv\.putt" is not a method; did you mean kv\.put\?/,
  );
  assert.match(errorOf(() => parseMethod('toString')).message, /valid methods are kv\.range/);
  for (const name of methodNames) assert.equal(parseMethod(name), name);
});

test('[W-3] the error for an invalid request has the id of the request, or null', () => {
  const cases: [string, unknown, RegExp][] = [
    ['1', null, /must be a JSON object, got 1/],
    ['{"id":5,"method":"kv.put"}', 5, /jsonrpc must be "2\.0"; got nothing/],
    ['{"jsonrpc":"2.0","id":"x"}', 'x', /method must be a string; got nothing/],
    ['{"jsonrpc":"2.0","id":{},"method":"kv.put"}', null, /id must be a string or a number/],
    ['{"jsonrpc":"2.0","id":1e999,"method":"kv.put"}', null, /id must be .* got Infinity/],
    [
      '{"jsonrpc":"2.0","id":1,"method":"kv.put","parms":{}}',
      1,
      /"parms" is not a valid request field.*mean params/,
    ],
  ];
  for (const [text, id, pattern] of cases) {
    const call = single(text);
    assert.equal(call.id, id);
    assert.equal(call.fault?.code, 'invalid_request');
    assert.match(call.fault?.message ?? '', pattern);
  }
});

test('[W-3] a request without an id is a notification', () => {
  const call = single('{"jsonrpc":"2.0","method":"kv.put","params":{}}');
  assert.equal(call.id, undefined);
  assert.equal(call.fault, undefined);
});

test('[W-4] a batch must have 1 to 64 requests', () => {
  const call = '{"jsonrpc":"2.0","id":1,"method":"maintenance.status"}';
  const batch = (size: number) => parseClientFrame(Array(size).fill(JSON.parse(call)));
  const whole = batch(limits.batchRequestsMax);
  assert.ok(Array.isArray(whole));
  assert.equal(whole.length, limits.batchRequestsMax);
  assert.match(
    errorOf(() => batch(limits.batchRequestsMax + 1)).message,
    /has 65.*the limit is 64/,
  );
  assert.match(errorOf(() => batch(0)).message, /empty/);
});
