import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCodes, Http2Error } from './frames.ts';
import { HeaderDecoder } from './header-decoder.ts';
import { encodeHeaders } from './header-encoder.ts';

function decoder(listBytesMax = 1_000): HeaderDecoder {
  return new HeaderDecoder(listBytesMax);
}

function bytes(hex: string): Buffer {
  return Buffer.from(hex.replaceAll(' ', ''), 'hex');
}

/** The example requests of RFC 7541: C.3 without and C.4 with Huffman coding. */
const requests = [
  {
    plain: '8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d',
    huffman: '8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff',
    headers: { ':scheme': 'http', ':path': '/' },
  },
  {
    plain: '8286 84be 5808 6e6f 2d63 6163 6865',
    huffman: '8286 84be 5886 a8eb 1064 9cbf',
    headers: { ':scheme': 'http', ':path': '/', 'cache-control': 'no-cache' },
  },
  {
    plain: '8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65',
    huffman: '8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf',
    headers: { ':scheme': 'https', ':path': '/index.html', 'custom-key': 'custom-value' },
  },
];

for (const form of ['plain', 'huffman'] as const) {
  test(`requests that share a dynamic table are decoded: ${form}`, () => {
    const headers = decoder();
    for (const request of requests) {
      assert.deepEqual(
        { ...headers.decode(bytes(request[form]))?.request },
        { ':method': 'GET', ':authority': 'www.example.com', ...request.headers },
      );
    }
  });
}

test('repeated header blocks are decoded once', () => {
  const headers = decoder();
  const block = bytes(requests[0]?.plain ?? '');
  const first = headers.decode(block);
  const known = bytes('8286 84be');
  const second = headers.decode(known);
  assert.notEqual(second, first);
  assert.equal(headers.decode(Buffer.from(known)), second);
  // Servers alternate between headers and trailers.
  const other = headers.decode(bytes('88'));
  assert.equal(headers.decode(Buffer.from(known)), second);
  assert.equal(headers.decode(bytes('88')), other);
  // After a change of the table, the same bytes refer to another entry.
  headers.decode(bytes('4001 6101 62'));
  assert.equal(headers.decode(known)?.request?.a, 'b');
  assert.deepEqual({ ...headers.decode(bytes('8286 84bf'))?.request }, { ...second?.request });
});

test('the dynamic table evicts its oldest entries when full, and all entries when resized to 0', () => {
  const headers = decoder(10_000);
  const long = (letter: string) => {
    const value = Buffer.from(letter.repeat(100));
    return Buffer.concat([bytes('4001 61 64'), value]);
  };
  // An entry has 133 bytes; the table holds 4,096.
  for (let n = 0; n < 31; n++) headers.decode(long(String.fromCharCode(0x61 + (n % 26))));
  const at = (index: number) => headers.decode(Buffer.from([0x80 | index]));
  assert.ok(at(62 + 29));
  assert.throws(() => at(62 + 30), Http2Error);
  // Two size updates: to 0 and back to 4,096.
  headers.decode(bytes('20 3f e1 1f'));
  assert.throws(() => at(62), Http2Error);
});

test('a header list that is too long is skipped, and the next header block is decoded', () => {
  const headers = decoder(300);
  const large = Buffer.concat([bytes('4001 78 64'), Buffer.alloc(100, 'y')]);
  assert.equal(headers.decode(Buffer.concat([large, bytes('be be be')])), undefined);
  assert.equal(
    headers.decode(Buffer.concat([bytes('8286 84'), bytes('be')]))?.request?.x?.length,
    100,
  );
});

test('a malformed header block throws an error that names the reason', () => {
  const cases: readonly [string, string][] = [
    ['the index 0', '80'],
    ['an unknown index', 'be'],
    ['half a name', '40 05 61'],
    ['half a value', '40 01 61 7f 00'],
    ['a number without an end', 'ff ff'],
    ['a number that is too large', 'ff ff ff ff ff ff ff ff ff 7f'],
    ['a table that is too large', '3f e2 1f'],
    ['a table size after a field', '82 20'],
    ['the end-of-string code in a string', '40 01 61 84 ff ff ff ff'],
    ['padding of zeros', '40 01 61 81 00'],
    ['a byte of padding too many', '40 01 61 82 1f ff'],
  ];
  for (const [name, block] of cases) {
    assert.throws(
      () => decoder().decode(bytes(block)),
      (error: Http2Error) => error.code === errorCodes.compression && error.message.length > 20,
      name,
    );
  }
});

test('encoded headers of any length decode to the same headers', () => {
  const headers = decoder(100_000);
  for (const length of [0, 1, 126, 127, 128, 254, 255, 16_000, 50_000]) {
    const sent = { ':method': 'POST', ':scheme': 'http', ':path': '/', cookie: 'a'.repeat(length) };
    const block = encodeHeaders({ ...sent, twice: ['1', '2'] });
    assert.deepEqual({ ...headers.decode(block)?.request }, { ...sent, twice: '1, 2' });
  }
});
