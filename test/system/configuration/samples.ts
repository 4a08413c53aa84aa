/** Generates documents and keys from few parts, so that they often meet. */
import * as fc from 'fast-check';

const words = [
  '1',
  '1.10',
  '123456',
  '0644',
  '0089',
  '0o17',
  '0x1F',
  '1e3',
  '1_000',
  '+4930123',
  '22:22',
  '.5',
  '-0',
  'true',
  'True',
  'no',
  'on',
  'y',
  'null',
  '~',
  '2024-01-01',
  'red',
  'a b',
  '[]',
  '{}',
  '[1, 2]',
  '[no, 07]',
];

const strange = [
  '',
  ' ',
  '"x"',
  "it's",
  '{"a": 1}',
  '{"a":{"b":"1"}}',
  'a\nb',
  '\n',
  '#',
  '=',
  '<<',
  '\t',
  'é',
  '\x7f',
  '\u2028',
  '\\',
  '\r',
];

const commands = [
  '$(touch ran)',
  '`touch ran`',
  'x[$(touch ran)]',
  "'; touch ran; '",
  '$HOME',
  '"',
  '\\n',
];

export const text = fc.constantFrom(...words, ...strange);

export const dangerousText = fc
  .array(fc.constantFrom(...words, ...strange, ...commands, ...commands), {
    minLength: 1,
    maxLength: 3,
  })
  .map((parts) => parts.join(''));

export const variable = fc.constantFrom('A', 'B', 'PORT', 'RANDOM', 'OPTIND', 'PS4', 'UID');

const name = fc.constantFrom('a', 'b', 'c', '1', 'on', 'x.io/y', '');

export const document = fc.letrec<{ value: unknown; object: Record<string, unknown> }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    text,
    fc.constantFrom(1, 2.5, true, null, [], {}, ['1', 2], [{ a: 'no' }]),
    tie('object'),
  ),
  object: fc.dictionary(name, tie('value'), { minKeys: 1, maxKeys: 4, noNullPrototype: true }),
})).object;

/** Keys as people and programs put them. */
export const keys = fc.array(
  fc.tuple(
    fc
      .array(fc.constantFrom('a', 'b', 'c', ''), { minLength: 1, maxLength: 3 })
      .map((names) => names.join('/')),
    fc.oneof(
      { weight: 9, arbitrary: text },
      { weight: 1, arbitrary: fc.constant(Uint8Array.of(0xff)) },
    ),
  ),
  { maxLength: 5 },
);

const yamlValue = fc.oneof(
  fc.constantFrom(...words),
  text.map((one) => JSON.stringify(one)),
);

/** YAML as people write it, mostly without quotes. */
export const yamlFile = fc
  .uniqueArray(
    fc.tuple(
      fc.constantFrom('a', 'b', 'on', '"no"', '80', '0644'),
      fc.constantFrom(' ', '\n  - ', '\n  c: '),
      yamlValue,
    ),
    {
      minLength: 1,
      maxLength: 4,
      selector: ([one]) => one,
    },
  )
  .map((rows) => rows.map(([one, between, value]) => `${one}:${between}${value}\n`).join(''));

export const envFile = fc
  .tuple(fc.constantFrom('', '"', "'"), fc.oneof(text, dangerousText))
  .map(([quote, value]) => `A=${quote}${value}${quote}\n`);
