import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from './sources.ts';

const pages = files.filter((file) => /^(README|docs\/.*)\.md$/.test(file));
const isReference = (page) =>
  page === 'docs/reference/protocol.md' || read(page).includes('*This page is generated');

// To make room, drop a rare detail that an error message, `status` or `--help` already explains.
// The reference has a limit too, so that text can't just move there.
for (const [name, counted, wordsMax] of [
  ['the handwritten manual', pages.filter((page) => !isReference(page)), 45_000],
  ['the list of known limitations', ['docs/known-limitations.md'], 800],
  ['the reference', pages.filter(isReference), 90_000],
]) {
  test(`${name} has at most ${wordsMax} words`, () => {
    const words = counted.map(read).join('\n').match(/\S+/g).length;
    assert.ok(words <= wordsMax, `${words} words`);
  });
}
