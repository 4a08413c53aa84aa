import assert from 'node:assert/strict';
import { test } from 'node:test';
import { normalizeLongFlags } from './single-dash-flags.ts';

test('long flags of serve may have one dash, as in Go programs', () => {
  const changed = (...args: string[]) =>
    normalizeLongFlags(args, ['serve', 'put'], ['--data-dir', '--listen-client-urls']).join(' ');
  assert.equal(
    changed('serve', '-data-dir', 'x', '-listen-client-urls=http://a:1', '--data-dir'),
    'serve --data-dir x --listen-client-urls=http://a:1 --data-dir',
  );
  assert.equal(changed('serve', '-h', '-w', '-other'), 'serve -h -w -other');
  assert.equal(changed('put', '-data-dir', 'x'), 'put -data-dir x');
  assert.equal(changed('-data-dir', 'serve'), '-data-dir serve');
});
