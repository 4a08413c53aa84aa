import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brokenLinks, brokenPaths, linksIn, type Project, pathsIn } from './documents.ts';
import { files, read } from './sources.ts';

const project: Project = { files, read };
const pages = files.filter((file) => file.endsWith('.md'));

/** Guides to the code: every path that they mention must exist. */
const guides = pages.filter((file) =>
  /(^|\/)(README|ARCHITECTURE)\.md$|^docs\/internals\//.test(file),
);

const planted: Project = {
  files: ['README.md', 'a/b.md', 'client/src/wal.ts', 'server/test/scripts/raft/x.txt'],
  read: () => '# The first\n## What it is, and `why`\n```\n# not this\n```\n',
};

test('every link in a page has a target', () => {
  assert.ok(pages.length >= 8, `${pages.length} pages`);
  const links = pages.flatMap((file) => linksIn(read(file)));
  assert.ok(links.length >= 10, `${links.length} links`);
  assert.deepEqual(
    pages.flatMap((file) => brokenLinks(file, read(file), project)),
    [],
  );
});

test('every path in a guide exists', () => {
  assert.ok(guides.includes('ARCHITECTURE.md') && guides.includes('README.md'));
  const paths = guides.flatMap((file) => read(file).split('\n').flatMap(pathsIn));
  assert.ok(paths.length >= 30, `${paths.length} paths`);
  assert.deepEqual(
    guides.flatMap((file) => brokenPaths(file, read(file), project)),
    [],
  );
});

test('the list of extras and the page of each extra link to each other', () => {
  const list = 'docs/extras/README.md';
  const extras = pages.filter((file) => file.startsWith('docs/extras/') && file !== list);
  assert.ok(extras.length >= 8, `${extras.length} pages`);
  for (const file of extras) {
    assert.ok(linksIn(read(list)).includes(file.replace('docs/extras/', '')), file);
    assert.ok(linksIn(read(file)).includes('README.md'), file);
  }
});

/**
 * Installed units, manifests, scripts and examples of released versions name these pages, so they
 * can't move. An anchor is the part that such a file sends its reader to.
 */
const namedByReleases = [
  'docs/extras/kubernetes.md',
  'docs/extras/redlock.md',
  'docs/internals/raft.md',
  'docs/operate/containers.md',
  'docs/operate/security.md',
  'docs/reboots/agent.md#install-the-agent-manually',
  'docs/reboots/load-balancers.md#web-servers-behind-nginx',
  'docs/reference/log-events.md',
  'docs/reference/protocol.md',
];

test('the pages that released versions name still exist', () => {
  const links = namedByReleases.map((target) => `[page](${target})`).join('\n');
  assert.deepEqual(brokenLinks('README.md', links, project), []);
});

test('brokenLinks reports links to missing files and headings', () => {
  const faults = (text: string) => brokenLinks('a/b.md', text, planted).length;
  const bad = ['[x](c.md)', '[x](../a/c.md "title")', '[x]: ../b.md', '![x](x.png)'];
  const noHeading = ['[x](#the-second)', '[x](../README.md#not-this)'];
  for (const text of [...bad, ...noHeading]) assert.equal(faults(text), 1, text);
  const good = ['[x](b.md)', '[x](../README.md)', '[x](../client)', '[x](https://example.org/a)'];
  const headings = ['[x](#the-first)', '[x](../README.md#what-it-is-and-why)'];
  const code = ['`[x](c.md)`', '```\n[x](c.md)\n```'];
  for (const text of [...good, ...headings, ...code]) assert.equal(faults(text), 0, text);
});

test('brokenPaths reports paths that match no file', () => {
  const faults = (text: string) => brokenPaths('README.md', text, planted).length;
  const bad = ['`client/src/log.ts`', '`log.ts`', '`test/simulation/`', '`test/*/*.md`', '`al.ts`'];
  for (const text of bad) assert.equal(faults(text), 1, text);
  const good = ['`client/src/wal.ts`', '`src/wal.ts`', '`wal.ts`', '`client/src/`'];
  const others = ['`server/test/scripts/*/*.txt`', '`config/`', '`/v1/kv/a.ts`', '`npm run x.ts`'];
  for (const text of [...good, ...others]) assert.equal(faults(text), 0, text);
});
