import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spansOf, svgOf } from './terminal-to-svg.ts';

test('a line that the demo erases is replaced in its row, and other lines stay', () => {
  const spans = spansOf([
    { atMs: 0, text: 'title\nweb-1 waiting\n' },
    { atMs: 1_000, text: '\u001b[1A\u001b[Jweb-1 done\n' },
  ]);
  assert.deepEqual(spans, [
    { row: 0, text: 'title', fromMs: 0, toMs: 9_000 },
    { row: 1, text: 'web-1 waiting', fromMs: 0, toMs: 1_000 },
    { row: 1, text: 'web-1 done', fromMs: 1_000, toMs: 9_000 },
  ]);
});

test('the picture has the colors of the terminal, and escapes its text', () => {
  const svg = svgOf([{ atMs: 0, text: '\u001b[31ma < b & c\u001b[0m\n' }]);
  assert.match(svg, /<tspan class="c31">a &lt; b &amp; c<\/tspan>/);
});
