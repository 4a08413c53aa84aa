import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { checkFile, foreignPathFault, moduleOf } from './import-check.ts';
import { computedImports, modules } from './import-rules.ts';
import { importsOf } from './imports.ts';
import type { ModuleRule } from './module-rule.ts';
import { files, read, shippedSources } from './sources.ts';

const sources = shippedSources();
const exists = (path: string) => sources.has(path);
const reports = new Map(
  [...sources].map(([file, source]) => [file, checkFile(file, source, exists)]),
);

function faultsOf(file: string, source: string): readonly string[] {
  return checkFile(file, source, exists).faults;
}

function newFileIn({ files: [place = ''] }: ModuleRule): string {
  return place.endsWith('.ts') ? place : `${place.replace('/*', '')}/planted.ts`;
}

function pathTo(module: ModuleRule, from: string): string {
  const target = [...sources.keys()].find((file) => moduleOf(file) === module);
  assert.ok(target !== undefined, `${module.name} has no file`);
  const up = '../'.repeat(from.split('/').length - 1);
  return `${up === '' ? './' : up}${target}`;
}

test('every import follows the import rules', () => {
  assert.deepEqual(
    [...reports.values()].flatMap(({ faults }) => faults),
    [],
  );
});

test('no package reaches into another by a relative path, not even to its entry point', () => {
  assert.deepEqual(faultsOf('cli/src/planted.ts', "import '@lockstep/locks';"), []);
  assert.deepEqual(faultsOf('cli/src/planted.ts', "import '../../recipes/locks/src/index.ts';"), [
    'cli/src/planted.ts:1: reaches into the package recipes/locks by the relative path ../../recipes/locks/src/index.ts; import an entry point by its name',
  ]);
});

test('a style sheet imports only those of its own package', () => {
  const imports = files
    .filter((file) => file.endsWith('.css'))
    .flatMap((file) =>
      [...read(file).matchAll(/@import "(.*)"/g)].map(([, path]) => ({ file, path })),
    );
  assert.ok(imports.length >= 10, `${imports.length} imports`);
  assert.deepEqual(
    imports.filter(({ file, path }) => foreignPathFault(file, path) !== undefined),
    [],
  );
});

test('the tests of a package reach out of it only for the helpers of other tests', () => {
  const tests = files.filter((file) => /^(?!test\/).*(\.test|\/test\/.*)\.ts$/.test(file));
  const foreign = tests.flatMap((file) =>
    importsOf(read(file))
      .filter(({ specifier }) => foreignPathFault(file, specifier) !== undefined)
      .map(({ specifier }) => `${file}: ${specifier}`),
  );
  assert.ok(foreign.length >= 100, `${foreign.length} imports`);
  assert.deepEqual(
    foreign.filter((line) => !/: .*\/test\//.test(line)),
    [],
  );
});

test('the check covers files and imports of every module', () => {
  const counts = new Map(modules.map((module) => [module, { files: 0, imports: 0 }]));
  for (const [file, { imports }] of reports) {
    const module = moduleOf(file);
    const count = module && counts.get(module);
    if (count === undefined) continue;
    count.files++;
    count.imports += imports;
  }
  const namesWithout = (kind: 'files' | 'imports') =>
    [...counts].filter(([, count]) => count[kind] === 0).map(([{ name }]) => name);
  assert.deepEqual(namesWithout('files'), []);
  assert.deepEqual(namesWithout('imports'), []);
  assert.ok(sum([...counts.values()].map(({ imports }) => imports)) >= 500);
  assert.equal(sum([...counts.values()].map(({ files }) => files)), sources.size);
});

test('no API file imports the store', () => {
  const importsStore = /import[^;]*\bStore\b[^;]*from '[./]+\/store\.ts'/;
  const api = [...sources].filter(([file]) => file.startsWith('server/src/api/'));
  const found = api.filter(([, source]) => importsStore.test(source)).map(([file]) => file);
  assert.ok(api.length > 50);
  assert.deepEqual(found, []);
  assert.match("import type { Stamp, Store } from '../../store.ts';", importsStore);
});

test('every file listed in computedImports has a computed import', () => {
  const without = [...computedImports.keys()].filter(
    (file) => !importsOf(sources.get(file) ?? '').some(({ specifier }) => specifier === undefined),
  );
  assert.deepEqual(without, []);
});

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

describe('importsOf finds every kind of import', () => {
  const seen: readonly (readonly [string, string | undefined, boolean])[] = [
    ["import a, { type B } from 'x';", 'x', false],
    ["import {\n  a, // of 'y'\n  b,\n} from 'x';", 'x', false],
    ["import type { A } from 'x';", 'x', true],
    ["import { type A } from 'x';", 'x', false],
    ["import type from 'x';", 'x', false],
    ["import 'x';", 'x', false],
    ["export { a } from 'x';", 'x', false],
    ["export type { A } from 'x';", 'x', true],
    ["export * from 'x';", 'x', false],
    ["export * as a from 'x';", 'x', false],
    ["export type * from 'x';", 'x', true],
    ["const a = await import('x');", 'x', false],
    ['const a = await import(`x`);', 'x', false],
    ["let a: typeof import('x');", 'x', true],
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the string contains the source of a template.
    ["const a = `${await import('x')}`;", 'x', false],
    ["const a = /'/; import('x');", 'x', false],
    ["const a = 4 / 2; import('x'); // 3 / 1", 'x', false],
    ["const a = require('x');", 'x', false],
    ['await import(name);', undefined, false],
    ["await import('x' + name);", undefined, false],
  ];
  for (const [source, specifier, typeOnly] of seen) {
    test(JSON.stringify(source), () => {
      const found = importsOf(source).map((one) => [one.specifier, one.typeOnly]);
      assert.deepEqual(found, [[specifier, typeOnly]]);
    });
  }
  const unseen = [
    "// import 'x';",
    "/* import 'x';\n import('x') */",
    'const a = "import \'x\'";',
    "const a = `import('x')`;",
    "const a = /import('x')/;",
    "loader.import('x');",
    'const url = import.meta.url;',
    'export const a = { from: 1 };',
    "export { a };\nconst from = 'x';",
  ];
  for (const source of unseen) {
    test(`importsOf ignores ${JSON.stringify(source)}`, () =>
      assert.deepEqual(importsOf(source), []));
  }
});

describe('a module may import only what its rule lists', () => {
  for (const module of modules) {
    const file = newFileIn(module);
    const forbidden = modules.filter((other) => {
      const allowed = [module.name, ...(module.modules ?? [])];
      return !allowed.includes(other.name);
    });
    test(`${module.name} may not import ${forbidden.length} modules, an unlisted library or an unlisted Node module`, () => {
      for (const other of forbidden) {
        const found = faultsOf(file, `import '${pathTo(other, file)}';`);
        assert.equal(found.length, 1, `${file} may import ${other.name}: ${found}`);
      }
      assert.equal(faultsOf(file, "import 'left-pad';").length, 1);
      assert.equal(faultsOf(file, 'import(name);').length, 1);
      const ofNode = faultsOf(file, "import 'node:fs';").length;
      assert.equal(ofNode, module.node?.some((name) => name === '*' || name === 'fs') ? 0 : 1);
    });
  }
});

describe('the import rules forbid', () => {
  const never: readonly (readonly [string, string])[] = [
    ['client/protocol', "import 'ws'"],
    ['client/protocol', "import '../src/core/client.ts'"],
    ['client/src/core', "import '@lockstep/server'"],
    ['client/src/core', "import 'node:fs'"],
    ['client/src/core', "import 'ws'"],
    ['server/src/core/base', "import 'node:crypto'"],
    ['server/src/core/base', "import { frameText } from '@lockstep/client/internal/protocol'"],
    ['server/src/core/raft', "import '../mvcc/store.ts'"],
    ['server/src/core/raft', "import type { A } from '@lockstep/client/protocol'"],
    ['server/src/core/mvcc', "import '../raft/raft.ts'"],
    ['server/src/core/mvcc', "import { codes } from '@lockstep/client/internal/protocol'"],
    ['server/src/core/watch', "import type { MvccStore } from '../mvcc/store.ts'"],
    ['server/src/core/watch', "import '../raft/raft.ts'"],
    ['server/src/core', "import '../storage/wal/wal.ts'"],
    ['server/src/core', "import '../io/system-disk.ts'"],
    ['server/src/core', "import 'node:fs'"],
    ['server/src/storage', "import '../member/member.ts'"],
    ['server/src/storage', "import '../service/service.ts'"],
    ['server/src/storage', "import 'node:fs'"],
    ['server/src/member', "import '../api/listen.ts'"],
    ['server/src/member', "import '../service/service.ts'"],
    ['server/src/member', "import type { A } from '../io/system-disk.ts'"],
    ['server/src/member', "import 'node:timers'"],
    ['server/src/io', "import '../member/member.ts'"],
    ['server/src/io', "import '../storage/frame.ts'"],
    ['server/src/io', "import '../api/listen.ts'"],
    ['server/src/service', "import '../member/member-store.ts'"],
    ['server/src/service', "import type { A } from '../core/mvcc/key-value.ts'"],
    ['server/src/service', "import '../io/system-clock.ts'"],
    ['server/src/api/json/http', "import '../../etcd/etcd-api.ts'"],
    ['server/src/api/json/http', "import '../../core/base/codec.ts'"],
    ['server/src/api/json/ws', "import '../../member/member.ts'"],
    ['server/src/api/console', "import '../json/http/http-api.ts'"],
    ['server/src/api/console', "import 'node:fs'"],
    ['server/src/api/json/http', "import '../console/page.ts'"],
    ['server/src/api', "import '../member/member.ts'"],
    ['console/src', "import '@lockstep/server'"],
    ['console/src', "import 'node:fs'"],
    ['console/src', "import '../../client/src/connection/reconnecting-link.ts'"],
    ['server/src/api', "import '../storage/frame.ts'"],
    ['server/testing', "import '../src/io/system-disk.ts'"],
    ['server/testing', "import '../src/main.ts'"],
    ['server/testing', "import 'node:fs'"],
    ['server/src/member', "import '../../testing/sim-time.ts'"],
    ['cli/src', "import '../../client/src/connection/reconnecting-link.ts'"],
    ['cli/src', "import '../../server/src/member/member.ts'"],
    ['cli/src/framework', "import '../setup/host-changes.ts'"],
    ['cli/src/locks', "import '../elections/elect.ts'"],
    ['cli/src/serve', "import '../snapshots/restore.ts'"],
    ['server/src/service', "import './nowhere.ts'"],
    ['server/src/service', "import '@lockstep/client/src/connection/link.ts'"],
    ['server/src/new-room', "import './a.ts'"],
    ['recipes/reboot-coordinator/src', "import '../../../cli/src/shell/index.ts'"],
    ['recipes/locks/src', "import '@lockstep/server'"],
    ['recipes/rendezvous/src', "import '@lockstep/server'"],
    ['recipes/rendezvous/src', "import '@lockstep/locks'"],
    ['recipes/locks/src', "import '@lockstep/election'"],
    ['recipes/locks/src/queue', "import '../waiting/wait-deadline.ts'"],
    ['recipes/locks/src/tasks', "import '../holding/held-locks.ts'"],
    ['recipes/election/src', "import '@lockstep/server'"],
    ['recipes/election/src', "import '../../locks/src/place.ts'"],
  ];
  for (const [folder, source] of never) {
    test(`${folder}: ${source}`, () => {
      assert.equal(faultsOf(`${folder}/planted.ts`, source).length, 1);
    });
  }
});

test('the import rules accept the imports that the architecture needs', () => {
  const allowed: readonly (readonly [string, string])[] = [
    ['server/src/core/mvcc', "import type { A } from '@lockstep/client/protocol'"],
    ['server/src/core/raft', "import { assert } from '../base/assert.ts'"],
    ['server/src/core', "export * from './raft/raft.ts'"],
    ['server/src/member', "import '../storage/wal/wal.ts'"],
    ['server/src/io', "import 'node:fs'"],
    ['server/src/api/json/ws', "import '../../../service/service.ts'"],
    ['cli/src/serve', "import('@lockstep/server/internal/config')"],
  ];
  for (const [folder, source] of allowed) {
    assert.deepEqual(faultsOf(`${folder}/planted.ts`, source), []);
  }
});
