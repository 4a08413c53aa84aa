import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mainNames } from '../reference/libraries.ts';
import { anchorOf } from '../reference/library-links.ts';
import { folder, referencePages } from '../reference/pages.ts';
// The libraries are read from the build.
import '../support/processes/built-command.ts';
import { read, shippedSources } from './sources.ts';

const pages = await referencePages();

for (const [name, text] of pages) {
  test(`${folder}/${name} is up to date`, () => {
    const renewed = read(`${folder}/${name}`) === text;
    assert.ok(renewed, `${folder}/${name} is out of date: run "npm run generate:reference"`);
  });
}

test('the reference pages are complete', () => {
  const rowsOf = (name: string): number => pages.get(name)?.match(/^\| `/gm)?.length ?? 0;
  assert.ok(rowsOf('settings.md') > 40 && rowsOf('metrics.md') > 40 && rowsOf('errors.md') > 100);
  for (const [name, text] of pages) {
    const empty = text.split('\n').filter((line) => /\| (undefined)? ?\|$/.test(line));
    if (name !== 'errors.md') assert.deepEqual(empty, [], name);
  }
});

test('the reference lists every fleet metric that the packaged alerts and dashboard use', () => {
  const used = ['alerts.yaml', 'dashboard.json'].flatMap(
    (file) => read(`packaging/monitoring/${file}`).match(/lockstep_reboot_\w+/g) ?? [],
  );
  const text = pages.get('metrics.md') ?? '';
  assert.ok(used.includes('lockstep_reboot_incidents'));
  for (const name of used) assert.ok(text.includes(`| \`${name}\` |`), name);
  assert.ok(text.includes('| `lockstep_reboot_hosts` | gauge | `group`, `state` |'));
});

test('the library reference has comments and members, but no internals', () => {
  const text = `${pages.get('libraries/client.md')}${pages.get('libraries/locks.md')}`;
  assert.match(text, /^#### Mutex\.run\(\)$/m, 'an inherited method');
  assert.match(text, /^delete\(selector: .*Operation<.*\n```\n\nTypes: \[Selector\]\(#selector\)/m);
  assert.match(text, /^\| `ConflictError` \|.*modRevision/m);
  assert.match(text, /^acquire\(options\?: AcquireOptions & WeightOption\): Promise<Lock>;$/m);
  assert.match(text, /assertHeld/);
  assert.match(text, /^- `maxMs\?`: number/m, 'an option of a type that is not exported');
  assert.doesNotMatch(text, /isHeld\(|checkedClient|checkedName|lockSpecsOf|#private|@deprecated/);
});

test('the reference of the reboot library has its classes, but no internals', () => {
  const reboots = pages.get('libraries/reboot-coordinator.md') ?? '';
  assert.match(reboots, /^### Operator$/m);
  assert.doesNotMatch(reboots, /voterFault/);
});

test('library pages have unique anchors and no unresolved typeof', () => {
  for (const [name, text] of pages) {
    if (!name.startsWith('libraries/')) continue;
    assert.deepEqual(text.match(/.*(\btypeof |\{@link).*/g), null, name);
    const anchors = [...text.matchAll(/^#+ (.*)/gm)].map(([, heading]) => anchorOf(heading));
    assert.deepEqual(
      anchors.filter((one, at) => anchors.indexOf(one) < at),
      [],
      name,
    );
  }
});

test('main classes come first, each with an example', () => {
  for (const [library, names] of Object.entries(mainNames)) {
    const sections = pages.get(`libraries/${library.replace('/', '-')}.md`).split('\n### ');
    for (const [at, name] of names.entries())
      assert.ok(
        sections[at + 1].startsWith(`${name}\n`) && sections[at + 1].includes('```ts\n'),
        name,
      );
  }
});

test('the warnings page lists only codes that the libraries use', () => {
  const sources = [...shippedSources()].filter(([file]) => !file.endsWith('/warning-codes.ts'));
  const codes = pages.get('warnings.md')?.match(/(?<=^\| `)\w+/gm) ?? [];
  assert.ok(codes.length >= 28, `${codes.length} codes`);
  assert.deepEqual(
    codes.filter((code) => !sources.some(([, text]) => text.includes(`'${code}'`))),
    [],
  );
});

test('every library warning has a code', () => {
  const importsWarn = /\bwarn(Once)?\b[^;]*from '(.*\/warnings\.ts|@lockstep\/client\/internal)'/;
  const callers = [...shippedSources()].filter(([, text]) => importsWarn.test(text));
  assert.ok(callers.length > 20, `${callers.length} files`);
  const count = (text: string, pattern: RegExp): number => text.match(pattern)?.length ?? 0;
  const without = callers.filter(
    ([, text]) => count(text, /(?<![#.])\bwarn(Once)?\(/g) > count(text, /'LOCKSTEP_\w+'/g),
  );
  assert.deepEqual(
    without.map(([file]) => file),
    [],
  );
});
