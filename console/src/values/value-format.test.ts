import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, bytesFromArray, bytesFromText } from '@lockstep/client/internal/protocol';
import * as fc from 'fast-check';
import { compactJson, indentJson } from './format-json.ts';
import { normalizeLineBreaks } from './line-breaks.ts';
import {
  detectFormat,
  formatValue,
  formLabels,
  parseValue,
  type ValueFormat,
} from './value-format.ts';

const bytes = (text: string): ByteString => bytesFromText(text) ?? assert.fail();

test('a value keeps its bytes when it is formatted and parsed again', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.uint8Array().map(bytesFromArray),
        fc.string({ unit: 'binary' }).map(bytes),
        fc.json().map(bytes),
      ),
      (value) => {
        for (const form of Object.keys(formLabels) as ValueFormat[]) {
          const shown = formatValue(value, form);
          if ('fault' in shown) continue;
          // Other JSON is formatted again, so only compact JSON keeps its bytes.
          if (form === 'json' && compactJson(textOf(value)) !== textOf(value)) continue;
          assert.deepEqual(parseValue(shown.text, form, value), { bytes: value }, form);
        }
      },
    ),
  );
});

function textOf(value: ByteString): string {
  const shown = formatValue(value, 'text');
  return 'text' in shown ? shown.text : assert.fail();
}

test('indentJson() and compactJson() do not change the parsed value', async () => {
  await fc.assert(
    fc.property(fc.json(), (json) => {
      assert.deepEqual(JSON.parse(indentJson(json)), JSON.parse(json));
      assert.equal(compactJson(indentJson(json)), compactJson(json));
    }),
  );
});

test('indentJson() keeps long numbers, duplicate names and brackets in strings', () => {
  const json =
    '{"a":12345678901234567890,"a":"{ \\"x\\": [1, 2] }","b":[],"c":{},"d":[1.0,-2e400]}';
  assert.equal(compactJson(indentJson(json)), json);
  assert.equal(indentJson('{"a":[1,{}]}'), '{\n  "a": [\n    1,\n    {}\n  ]\n}');
});

test('detectFormat() returns JSON for objects and arrays, hex for binary values, and text otherwise', () => {
  assert.equal(detectFormat(bytes(' {"a": 1}')), 'json');
  assert.equal(detectFormat(bytes('12')), 'text');
  assert.equal(detectFormat(bytes('{a}')), 'text');
  assert.equal(detectFormat(bytesFromArray(Uint8Array.of(0xff))), 'hex');
});

test('parse() returns an error message for invalid input', () => {
  const faultOf = (typed: string, form: 'json' | 'hex' | 'base64' | 'text') => {
    const result = parseValue(typed, form, undefined);
    return 'fault' in result ? result.fault : assert.fail(typed);
  };
  assert.match(faultOf('{"a":', 'json'), /^Invalid JSON: /);
  assert.match(faultOf('0g', 'hex'), /"g" is not a hexadecimal digit/);
  assert.match(faultOf('123', 'hex'), /odd/);
  assert.match(faultOf('a', 'base64'), /Invalid Base64/);
  assert.match(faultOf('\ud800', 'text'), /invalid Unicode character/);
});

test('a value that goes through a text field unchanged keeps its line breaks', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '\r', '\n', '\r\n') });
  const property = fc.property(text, (value) => {
    assert.deepEqual(parseValue(normalizeLineBreaks(value), 'text', bytes(value)), {
      bytes: value,
    });
  });
  await fc.assert(property, { seed: 1 });
});

test('an edit keeps the line break of each old line, and the layout of JSON', () => {
  const edits = [
    ['text', 'a\r\nb\nc\r\n', 'a\nB\nc\nd\n', 'a\r\nB\nc\r\nd\r\n'],
    ['json', '{\r\n    "a": 1\r\n}\r\n', '{\n    "a": 2\n}\n', '{\r\n    "a": 2\r\n}\r\n'],
    ['json', '{"a":1}\n', '{\n  "a": 2\n}', '{"a":2}\n'],
    ['json', '{"a": 1, "b": ","}', '{\n  "a": 2,\n  "b": ","\n}', '{"a": 2, "b": ","}'],
  ] as const;
  for (const [form, old, typed, saved] of edits)
    assert.deepEqual(parseValue(typed, form, bytes(old)), { bytes: saved });
});
