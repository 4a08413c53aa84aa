import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { jsonText } from '@lockstep/client/internal';
import { shapeName } from '@lockstep/client/internal/protocol';
import {
  DocumentError,
  documentOf,
  emptyShape,
  shapeText,
  type Values,
  valueIn,
} from '@lockstep/config/internal';
import * as fc from 'fast-check';
import { parse as parseYaml } from 'yaml';
import { folderOf } from '../entries/read-entries.ts';
import { treeOf } from '../entries/type-tree.ts';
import { readEnv } from './dotenv.ts';
import { commentsNote } from './formats.ts';
import { readJson } from './json-reader.ts';
import { planImport } from './plan-import.ts';
import { readDocument } from './read-document.ts';
import { formatYaml } from './yaml-writer.ts';

function keys(
  text: string | Buffer,
  format: 'json' | 'yaml' | 'env',
  values: Values = new Map(),
): Values {
  const content = readDocument(Buffer.from(text), format);
  const now = folderOf({ prefix: '' }, values, { around: new Map(), hidden: [] });
  const { entries } = planImport({ content, format, deletes: false }, now, () => 0);
  const shape = { ...emptyShape, indent: content.indent, names: treeOf(entries.values()) };
  const texts = new Map([...entries].map(([name, { text }]) => [name, text]));
  return texts.set(shapeName, shapeText(shape));
}

function pairs(text: string | Buffer, format: 'json' | 'yaml' | 'env'): object {
  const values = new Map(keys(text, format));
  values.delete(shapeName);
  return Object.fromEntries(values);
}

function rewritten(values: Values): string {
  const { document, shape, displaced } = documentOf(values);
  assert.deepEqual(displaced, []);
  return `${jsonText(document, shape.indent)}\n`;
}

const app = `{
	"name": "Übung",
	"version": "1.10",
	"id": 12345678901234567890,
	"ratio": 1.50,
	"on": true,
	"off": "false",
	"nothing": null,
	"8080": "web",
	"db": {
		"port": 5432,
		"options": {},
		"hosts": [
			"a",
			{
				"name": "b"
			}
		]
	},
	"exports": {
		"./client": "x",
		"": 0
	}
}
`;

test('a JSON document becomes keys, and the keys become the same text', () => {
  const values = keys(app, 'json');
  assert.equal(values.get('version'), '1.10');
  assert.equal(values.get('id'), '12345678901234567890');
  assert.equal(values.get('db/hosts'), '["a",{"name":"b"}]');
  assert.equal(values.get('exports/./client'), 'x');
  assert.equal(rewritten(values), app);
});

test('every JSON document survives the way through keys, also as YAML', async () => {
  const name = fc.oneof(fc.constantFrom('a', 'b/c', '', '1', '__proto__', 'yes'), fc.string());
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.oneof(fc.string(), fc.integer(), fc.double({ noNaN: true, noDefaultInfinity: true })),
      fc.constantFrom(null, true, 'true', '1', '[]', '"x"', 'no', '22:22', ' ', '\u2028'),
      fc.array(tie('value')),
      tie('object'),
    ),
    object: fc.dictionary(name, tie('value')),
  }));
  const documents = fc.dictionary(name, value);
  await fc.assert(
    fc.property(documents, (document) => {
      const text = JSON.stringify(document);
      let values: Values;
      try {
        values = keys(text, 'json');
      } catch (error) {
        // {"a/b": 1, "a": {"b": 2}}
        if (error instanceof DocumentError && /two values/.test(error.message)) return;
        throw error;
      }
      const copy = documentOf(values).document;
      assert.deepEqual(JSON.parse(jsonText(copy)), JSON.parse(text));
      assert.deepEqual(parseYaml(formatYaml(copy)), JSON.parse(text));
    }),
    { seed: 7, numRuns: 300 },
  );
});

test('changed, new and deleted keys have their place in the document', () => {
  const values = new Map(keys('{"z": {"a": 1, "b": "2"}, "y": "5", "gone": {"x": 1}}', 'json'));
  for (const [name, value] of [
    ['z/b', '3'],
    ['z/new', '4'],
    ['z/a', 'text'],
    ['y/below', 'x'],
    ['last', '["l"]'],
  ] as const) {
    values.set(name, value);
  }
  values.delete('gone/x');
  const { document, displaced } = documentOf(values);
  assert.equal(jsonText(document), '{"z":{"a":"text","b":"3","new":4},"y":"5","last":["l"]}');
  assert.deepEqual(displaced, ['y/below']);
});

test('documents that share a prefix, or lie below one, keep their texts and order', () => {
  const one = keys('{"v": "1", "b": 1}', 'json');
  const both = keys('{"a": "2"}', 'json', one);
  assert.equal(jsonText(documentOf(both).document), '{"v":"1","b":1,"a":"2"}');
  const below = new Map([...one].map(([name, value]) => [`x/y/${name}`, value]));
  assert.equal(jsonText(documentOf(below).document), '{"x":{"y":{"v":"1","b":1}}}');
});

test('YAML gives the keys that its readers see', () => {
  const text = `
# comment
base: &base {a: 0x1F, b: 1.10}
web:
  <<: *base
  b: yes
  ports: ["80:80", 8080]
text: |
  one
  two
2024: 2024-01-01
`;
  assert.deepEqual(pairs(text, 'yaml'), {
    'base/a': '31',
    'base/b': '1.10',
    'web/b': 'yes',
    'web/ports': '["80:80",8080]',
    'web/a': '31',
    text: 'one\ntwo\n',
    2024: '2024-01-01',
  });
});

test('a .env file gives the values that Node reads', () => {
  const text = `# comment\r\nexport A=1 # one\r\nB="x\ny" \r\nC='it # is'\r\n\r\nD=\r\n`;
  assert.deepEqual(pairs(text, 'env'), { A: '1', B: 'x\ny', C: 'it # is', D: '' });
  assert.deepEqual(pairs('# old Macs\rA=1\rB=2', 'env'), { A: '1', B: '2' });
});

test('a comment after an unquoted .env value may contain "#"', () => {
  assert.deepEqual(pairs('A=v # see issue#4\nB= ## none', 'env'), { A: 'v', B: '' });
  for (const line of ['A=v#4 # note', 'A=#4'])
    assert.throws(() => readEnv(line), /quote this value/);
});

test('a .env value that gains a line break is not said to be stored literally', () => {
  const { notes } = readEnv(`A="C:\\new"\nB='C:\\new'`);
  assert.equal(notes.length, 1);
  assert.match(notes[0], /stored as a line break.*: A \(line 1\)$/);
});

const utf16Of = (text: string) => [
  Buffer.from(text, 'utf16le'),
  Buffer.from(text, 'utf16le').swap16(),
];

test('a UTF-16 file with a byte order mark reads like UTF-8 in every format', () => {
  for (const [format, text] of [
    ['json', '{\r\n\t"a": "Zürich 🔒"\r\n}\r\n'],
    ['yaml', 'a: Zürich 🔒\r\n'],
    ['env', 'A="Zürich 🔒"\r\n'],
  ] as const) {
    for (const bytes of utf16Of(`\ufeff${text}`))
      assert.deepEqual(readDocument(bytes, format), readDocument(Buffer.from(text), format));
  }
});

test('UTF-16 that is damaged or has no byte order mark is rejected in every format', () => {
  for (const [format, text] of [
    ['json', '{"a": "b"}'],
    ['yaml', 'a: b'],
    ['env', 'A=b'],
  ] as const) {
    const truncated = utf16Of(`\ufeff${text}`).map((bytes) => bytes.subarray(0, -1));
    for (const bytes of [...truncated, ...utf16Of(`\ufeff${text}\ud800`)])
      assert.throws(() => readDocument(bytes, format), /not valid UTF-16[LB]E.* as UTF-8$/);
    const utf32 = Buffer.from(`\ufeff${text}`.replace(/./g, '$&\0'), 'utf16le');
    for (const bytes of [...utf16Of(text), utf32])
      assert.throws(() => readDocument(bytes, format), /NUL bytes; save the file as UTF-8$/);
  }
});

test('a byte order mark and comments change no key', () => {
  const text = '{"a": "ü"}';
  for (const variant of [text, `\ufeff${text}\r\n`, `// c\n${text}`, '{"a": "ü",}']) {
    assert.deepEqual(pairs(variant, 'json'), { a: 'ü' });
  }
  for (const [format, commented, notes] of [
    ['json', `/* c */ ${text}`, [commentsNote]],
    ['yaml', 'a: 1 # c', [commentsNote]],
    ['yaml', 'a: "#"', []],
  ] as const) {
    assert.deepEqual(readDocument(Buffer.from(commented), format).notes, notes);
  }
});

test('what cannot be stored is refused with its line', () => {
  for (const [format, text, why] of [
    ['json', '{\n"a": 1\n"b": 2}', /^line 3: invalid JSON: comma expected$/],
    ['json', '{"a": 1,\n"a": 2}', /^line 2: duplicate key "a"$/],
    ['json', '[1]', /^the top-level value must be an object$/],
    ['json', '', /^line 1: invalid JSON: value expected$/],
    ['json', '['.repeat(100_000), /^it is nested more than 256 levels deep$/],
    [
      'yaml',
      'a: &a {x: 1}\nb: &b {x: 2}\nc:\n  <<: *a\n  <<: *b',
      /^line 5: YAML parsers disagree/,
    ],
    ['json', '\n```json\n{}\n```', /^line 2: remove the Markdown code fence/],
    ['json', '{"a": {"b": 1}, "a/b": 2}', /^two values map to the same key, a\/b$/],
    [
      'json',
      Buffer.from('{\n"a": "\xfc"}', 'latin1'),
      /^it is not valid UTF-8, .*Latin-1.*; save the file/,
    ],
    ['yaml', 'a: 1\nb: !Ref x', /^line 2: .*!Ref/],
    ['yaml', 'a: 1\n---\nb: 2', /^line 2: a second YAML document starts here/],
    ['yaml', 'a: .inf', /^line 1: \.inf cannot be represented in JSON/],
    ['env', 'A=1\nB', /^line 2: expected NAME=value/],
    ['env', 'A=x#y', /^line 1: quote this value/],
    ['env', 'A="x\n', /^line 1: the value has no closing "$/],
    ['env', 'A="x" y', /^line 1: unexpected text after the closing "/],
  ] as const) {
    assert.throws(
      () => keys(text, format),
      (error: Error) => {
        assert.match(error.message, why);
        return error instanceof DocumentError;
      },
    );
  }
});

test('a .env file that is accepted has the values that Node reads', async () => {
  const character = fc.constantFrom('a', 'n', ' ', '#', '\\', '"', "'", '`', '=', '$', 'é', '\n');
  let accepted = 0;
  const property = fc.property(fc.string({ unit: character, maxLength: 6 }), (value) => {
    const text = `A=${value}`;
    let read: string | undefined;
    try {
      read = JSON.parse((readEnv(text).value as Map<string, string>).get('A') ?? '');
    } catch (error) {
      assert.ok(error instanceof DocumentError);
      return;
    }
    accepted++;
    assert.equal(read, parseEnv(text).A);
  });
  await fc.assert(property, { seed: 1, numRuns: 3_000 });
  assert.ok(accepted > 1_000, `${accepted} accepted`);
});

test('a key is read as JSON exactly if a file with its text would be, without comments', async () => {
  const mangled = fc
    .tuple(fc.json(), fc.nat(40), fc.constantFrom('', ' ', ',', '"', '\\', '0', ']', '}', '\n'))
    .map(([text, at, added]) => text.slice(0, at) + added + text.slice(at));
  const texts = fc.oneof(mangled, fc.constantFrom('{"a":1,"a":2}', '[1.10,1e999,"\\u0041\\"]"]'));
  await fc.assert(
    fc.property(texts, (text) => {
      let expected = JSON.stringify(text);
      try {
        JSON.parse(text);
        expected = jsonText(readJson(text).value);
      } catch {}
      assert.equal(jsonText(valueIn(text)), expected);
    }),
    { seed: 1, numRuns: 2_000 },
  );
});

test('a large YAML float is not stored in plain digits, which readers take for an ID', () => {
  const text = '%YAML 1.2\n---\nfloat: +1.0e+16\nid: +10000000000000000\nsmall: +1.5e+3';
  assert.deepEqual(pairs(text, 'yaml'), { float: '1e+16', id: '10000000000000000', small: '1500' });
});
