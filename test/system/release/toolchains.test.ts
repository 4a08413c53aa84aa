/**
 * The package `lockstep` in a project outside the repository, which other tools then compile,
 * bundle and test.
 */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startMember } from '@lockstep/server';
import { build } from 'esbuild';
import { brokenLinks } from '../../lint/documents.ts';
import { installEnvironment } from '../../runner/environment.ts';
import { noBrowser, openBrowser } from '../../support/processes/browser.ts';
import {
  addModules,
  assertNotDoubled,
  bytesIn,
  filesIn,
  npm,
  npmPackages,
  projectWith,
  run,
  usualPackageBytes,
  write,
} from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { installPackage } from '../runtimes/install.ts';
import { assertCliComplete } from '../support/packaged-cli.ts';

const tools = fileURLToPath(new URL('toolchains/', import.meta.url));
const modules = join(tools, 'node_modules');

/** Starts a member and takes a lock, with the client of CLIENT. */
const program = `
import { Client, ClosedError, LockstepError, Session } from 'CLIENT';
import { Client as OwnClient, ClosedError as OwnClosedError } from 'lockstep/client';
import { Mutex } from 'lockstep/locks';
import { startMember } from 'lockstep/server';
const member = await startMember({ listen: '127.0.0.1:0' });
const client = new Client({ endpoints: member.clientAddress });
const session = await Session.open(client);
const token = await new Mutex(session, 'nightly').run(async (lock) => lock.token);
await client.close();
const error = await client.get('a').catch((reason) => reason);
const classes = [ClosedError, OwnClosedError, LockstepError].map((kind) => error instanceof kind);
console.log(token > 0, classes.join(), Client === OwnClient);
await member.close();
`;

/** The settings of a new NestJS project. */
const nestCompilerOptions = {
  module: 'nodenext',
  moduleResolution: 'nodenext',
  resolvePackageJsonExports: true,
  esModuleInterop: true,
  isolatedModules: true,
  emitDecoratorMetadata: true,
  experimentalDecorators: true,
  target: 'ES2023',
  skipLibCheck: true,
  strictNullChecks: true,
};
const nestJest = {
  moduleFileExtensions: ['js', 'json', 'ts'],
  rootDir: 'src',
  testRegex: '.*\\.spec\\.ts$',
  transform: { '^.+\\.(t|j)s$': 'ts-jest' },
  testEnvironment: 'node',
};

const jestTest = `
import { ClosedError, LockstepError, Session } from 'lockstep/client';
import { Mutex } from 'lockstep/locks';
import { createTestCluster } from 'lockstep/server/testing';

it('runs a job under a lock and recognizes errors', async () => {
  const cluster = await createTestCluster();
  const client = cluster.client();
  const session = await Session.open(client);
  const mutex = new Mutex(session, 'nightly');
  const reply = await mutex.run(() => client.put('a', 'b'));
  expect(reply.header.revision).toBeGreaterThan(0);
  await client.put('.lockstep-schema/app/', '{"additionalProperties": {"type": "integer"}}');
  await expect(client.put('app/port', 'x')).rejects.toMatchObject({ code: 'schema_violation' });
  await client.close();
  const error = await client.put('a', 'b').catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(ClosedError);
  expect(error).toBeInstanceOf(LockstepError);
  await cluster.close();
});
`;

/** Uses each library, and has one error that only real types reveal. */
const typed = `
import type { ClientOptions, JobContext, Lock, Term, Transaction } from 'lockstep';
import { Client, Session } from 'lockstep/client';
import { Election } from 'lockstep/election';
import { Mutex } from 'lockstep/locks';
import type { ErrorCode } from 'lockstep/client/protocol';
import { Group } from 'lockstep/rendezvous';
import { startMember } from 'lockstep/server';
import { createTestCluster } from 'lockstep/server/testing';
export async function main(client: Client): Promise<number> {
  const session = await Session.open(client);
  // @ts-expect-error A name is a text.
  new Mutex(session, 42);
  new Election(client, 'leader');
  return new Mutex(session, 'nightly').run(async (lock) => lock.token);
}
export type Named = [ErrorCode, ClientOptions['tls'], JobContext['attempt'], Lock['token'], Term['token'], Transaction<string>['get']];
export const values = [Group, startMember, createTestCluster];
`;

/** Passes on values that may be undefined. */
const passesOn = `
import { Client } from 'lockstep/client';
import { Election, PeriodicJob } from 'lockstep/election';
const client = new Client({ endpoints: process.env.LOCKSTEP_ENDPOINTS });
export const read = (signal?: AbortSignal) => client.get('x', { signal });
export const candidate = (identity?: string) => new Election(client, 'leader', { identity });
export const job = (timeZone?: string) =>
  new PeriodicJob(client, 'nightly', { cron: '0 3 * * *', timeZone, task: async () => {} });
`;

const page = `
import { Client, Session } from 'lockstep/client';
import { Election } from 'lockstep/election';
import { Mutex } from 'lockstep/locks';
import { Group } from 'lockstep/rendezvous';
async function main(endpoint: string): Promise<string> {
  const client = new Client({ endpoints: endpoint });
  const session = await Session.open(client);
  const token = await new Mutex(session, 'nightly').run(async (lock) => lock.token);
  const term = await new Election(client, 'leader').campaign();
  const member = await new Group(client, 'pages').join({ value: 'page' });
  const done = [token > 0, term.token > token, member.id.length, isSecureContext];
  await term.resign();
  await client.close();
  return done.join(' ');
}
main(new URL(location.href).searchParams.get('member') ?? '').then(
  (text) => { document.title = text; },
  (error) => { document.title = String(error); },
);
`;

const repository = 'https://git.example/team/lockstep';
let tarballs: string[] = [];
let project = '';
before(async () => {
  tarballs = await npmPackages(repository);
  project = await projectWith(tarballs[0] ?? '');
});

test('the packages have no scripts or bundled packages, name their repository, and link only to what exists', async () => {
  for (const tarball of tarballs) {
    const folder = temporaryDirectory();
    await run('tar', ['-xzf', tarball, '-C', folder, '--strip-components=1']);
    const files = filesIn(folder);
    const read = (file: string) => readFileSync(join(folder, file), 'utf8');
    const manifest = JSON.parse(read('package.json'));
    for (const field of ['scripts', 'workspaces', 'devDependencies', 'bundleDependencies'])
      assert.equal(manifest[field], undefined, `${tarball}: ${field}`);
    assert.equal(manifest.homepage, repository);
    assert.ok(!existsSync(join(folder, 'node_modules')), tarball);
    const pages = files.filter((file) => file.endsWith('.md'));
    assert.ok(pages.includes(tarball === tarballs[0] ? 'docs/getting-started.md' : 'README.md'));
    const broken = pages.flatMap((file) => brokenLinks(file, read(file), { files, read }));
    assert.deepEqual(broken, []);
  }
});

test('the installed package has not doubled in size, and has the licences of what its bundles contain', (t) => {
  const installed = join(project, 'node_modules/lockstep');
  const bytes = bytesIn(installed);
  t.diagnostic(`${bytes} bytes in ${filesIn(installed).length} files`);
  assertNotDoubled(bytes, usualPackageBytes);
  assert.match(readFileSync(join(installed, 'dist/lib/LICENSES-OF-OTHERS'), 'utf8'), /^zod \d/m);
});

test('the installed command serves the console, and checks schemas and passwords', () =>
  assertCliComplete(join(project, 'node_modules/.bin/lockstep')));

test('the client alone has not doubled in size, and renews from its thread', async (t) => {
  const body = `
(async () => {
  const client = new Client({ endpoints: process.argv[2] });
  const session = await Session.open(client, { keepAlive: 'worker' });
  await client.put('a', 'b');
  console.log((await client.get('a')).value);
  await session.close();
  await client.close();
})();`;
  const alone = await projectWith(tarballs.find((file) => /lockstep-client-\d/.test(file)) ?? '', {
    'read.mjs': `import { Client, Session } from '@lockstep/client';${body}`,
    'read.cjs': `const { Client, Session } = require('@lockstep/client');${body}`,
  });
  const bytes = bytesIn(join(alone, 'node_modules'));
  t.diagnostic(`${bytes} bytes`);
  assertNotDoubled(bytes, 1_500_000);
  await using member = await startMember({ listen: '127.0.0.1:0', dataDir: temporaryDirectory() });
  for (const words of [['read.mjs'], ['--no-experimental-require-module', 'read.cjs']]) {
    const { stdout } = await run(process.execPath, [...words, member.clientAddress], {
      cwd: alone,
    });
    assert.equal(stdout, 'b\n');
  }
});

test('the client ships as it was compiled, so that stack traces are readable', async () => {
  const alone = await projectWith(tarballs.find((file) => /lockstep-client-\d/.test(file)) ?? '');
  const installed = join(alone, 'node_modules/@lockstep/client/dist');
  const built = fileURLToPath(new URL('../../../client/dist', import.meta.url));
  const modules = filesIn(installed).filter((file) => file.endsWith('.js'));
  assert.ok(modules.includes('src/index.js') && modules.includes('cjs/src/index.js'));
  assert.deepEqual(
    modules.filter(
      (file) => !readFileSync(join(installed, file)).equals(readFileSync(join(built, file))),
    ),
    [],
  );
});

const installers = {
  npm: { install: ['install'], fromLockfile: ['ci'] },
  pnpm: { from: 'pnpm@12', install: ['add'], fromLockfile: ['install', '--frozen-lockfile'] },
  bun: { from: 'bun@1.5', install: ['add'], fromLockfile: ['install', '--frozen-lockfile'] },
  // With Plug'n'Play, there is no node_modules, and programs start through Yarn.
  yarn: {
    from: '@yarnpkg/cli-dist@4',
    install: ['add'],
    fromLockfile: ['install', '--immutable'],
    isPlugAndPlay: true,
  },
};

for (const [name, { from, install, fromLockfile, isPlugAndPlay }] of Object.entries(installers)) {
  test(`${name} installs the tarball, and again from its lockfile in another folder`, async () => {
    const tool = from ? join(await projectWith(from), 'node_modules/.bin', name) : name;
    const [first, second] = [temporaryDirectory(), temporaryDirectory()];
    write(first, {
      'package.json': '{ "name": "service" }',
      'one-copy.mjs': program.replace('CLIENT', 'lockstep/client'),
    });
    cpSync(tarballs[0], join(first, 'lockstep.tgz'));
    const env = {
      ...installEnvironment(),
      CI: '',
      BUN_INSTALL_CACHE_DIR: temporaryDirectory(),
      YARN_GLOBAL_FOLDER: temporaryDirectory(),
      YARN_ENABLE_TELEMETRY: '0',
      // Yarn doesn't read npm's settings.
      YARN_NPM_REGISTRY_SERVER: (await npm(['config', 'get', 'registry'], first)).stdout.trim(),
    };
    await run(tool, [...install, './lockstep.tgz'], { cwd: first, env });
    cpSync(first, second, {
      recursive: true,
      filter: (path) => !/node_modules|\/\.(pnp|yarn)/.test(path),
    });
    rmSync(first, { recursive: true });
    await run(tool, fromLockfile, { cwd: second, env });
    let [node, command] = [process.execPath, join(second, 'node_modules/.bin/lockstep')];
    if (isPlugAndPlay) {
      const output = async (...words: string[]) =>
        (await run(tool, words, { cwd: second, env })).stdout.trim();
      const flags = await output('node', '--print', 'process.env.NODE_OPTIONS');
      const start = `#!/bin/sh\nNODE_OPTIONS='${flags}' exec '${node}'`;
      [node, command] = [join(second, 'node'), join(second, 'lockstep')];
      writeFileSync(node, `${start} "$@"`, { mode: 0o755 });
      writeFileSync(command, `${start} '${await output('bin', 'lockstep')}' "$@"`, { mode: 0o755 });
    }
    const { stdout } = await run(node, ['one-copy.mjs'], { cwd: second });
    assert.equal(stdout, 'true true,true,true true\n');
    await assertCliComplete(command);
  });
}

test('Bun installs the individual libraries, with one copy of the client', async () => {
  const cwd = temporaryDirectory();
  write(cwd, {
    'package.json': '{ "name": "service" }',
    'main.mjs': `
      import { Client } from '@lockstep/client';
      import { Mutex } from '@lockstep/locks';
      const client = new Client({ endpoints: process.argv[2] });
      console.log(await new Mutex(client, 'nightly').run(async (lock) => lock.token > 0));
      await client.close();`,
  });
  const bun = await installPackage('bun');
  const env = { ...installEnvironment(), BUN_INSTALL_CACHE_DIR: temporaryDirectory() };
  const libraries = tarballs.filter((file) => /lockstep-(client|locks)-/.test(file));
  await run(bun, ['add', ...libraries], { cwd, env });
  assert.ok(!existsSync(join(cwd, 'node_modules/@lockstep/locks/node_modules/@lockstep')));
  await using member = await startMember({ listen: '127.0.0.1:0', dataDir: temporaryDirectory() });
  const { stdout } = await run(bun, ['main.mjs', member.clientAddress], { cwd, env });
  assert.equal(stdout, 'true\n');
});

test('the root tarball installs the CLI and the libraries', async () => {
  write(project, { 'one-copy.mjs': program.replace('CLIENT', 'lockstep/client') });
  const { stdout: version } = await run('node_modules/.bin/lockstep', ['--version'], {
    cwd: project,
  });
  assert.match(version, /^\d+\.\d+\.\d+\n$/);
  const one = await run(process.execPath, ['one-copy.mjs'], { cwd: project });
  assert.equal(one.stdout, 'true true,true,true true\n');

  // An application may have a client of its own beside the one that the recipes use.
  const application = join(project, 'application');
  write(application, { 'two-copies.mjs': program.replace('CLIENT', '@lockstep/client') });
  write(application, { 'package.json': '{}' });
  await npm(
    ['install', tarballs.find((file) => /lockstep-client-\d/.test(file)) ?? ''],
    application,
  );
  const two = await run(process.execPath, ['two-copies.mjs'], { cwd: application });
  assert.equal(two.stdout, 'true true,true,true false\n');
});

describe('lockstep in the projects of other tools', () => {
  // From here on the project has more packages than `lockstep`.
  before(async () => {
    if (!existsSync(modules)) await npm(['ci', '--ignore-scripts'], tools);
    addModules(project, modules);
  });

  test('Jest runs tests with a test cluster in a NestJS project', async () => {
    write(project, {
      'jest.config.json': JSON.stringify(nestJest),
      'tsconfig.json': JSON.stringify({ compilerOptions: nestCompilerOptions }),
      'src/nightly.spec.ts': jestTest,
    });
    const jest = join(modules, 'jest/bin/jest.js');
    const { stderr } = await run(process.execPath, [jest], { cwd: project });
    assert.match(stderr, /Tests: +1 passed, 1 total/);
  });

  test("Jest loads the browser's platform under the conditions of jsdom", async () => {
    const cwd = join(project, 'jsdom');
    write(cwd, {
      'package.json': JSON.stringify({
        jest: { testEnvironmentOptions: { customExportConditions: ['browser'] } },
      }),
      // Only the platform for Node shares its connections with other copies.
      'page.test.js': `it('loads', () => {
        expect(require('lockstep').Mutex.name).toMatch(/Mutex$/);
        expect(Object.getOwnPropertySymbols(globalThis).map(String).join()).not.toMatch(/connections/);
      });`,
    });
    const { stderr } = await run(process.execPath, [join(modules, 'jest/bin/jest.js')], { cwd });
    assert.match(stderr, /Tests: +1 passed, 1 total/);
  });

  const typeScript5 = join(modules, 'typescript/bin/tsc');
  const typeScript7 = fileURLToPath(new URL('../../../node_modules/.bin/tsc', import.meta.url));
  const projects = [
    { compiler: typeScript5, type: 'commonjs', options: { module: 'commonjs' } },
    { compiler: typeScript5, type: 'commonjs', options: { module: 'node16' } },
    { compiler: typeScript5, type: 'commonjs', options: { module: 'nodenext' } },
    { compiler: typeScript7, type: 'module', options: { module: 'nodenext' } },
    { compiler: typeScript7, type: 'commonjs', options: { module: 'node16' } },
    {
      compiler: typeScript7,
      type: 'module',
      options: { module: 'esnext', moduleResolution: 'bundler' },
    },
    {
      compiler: typeScript7,
      type: 'commonjs',
      options: { module: 'commonjs', moduleResolution: 'bundler' },
    },
  ];
  for (const [index, { compiler, type, options }] of projects.entries()) {
    const version = compiler === typeScript5 ? 5 : 7;
    const settings = Object.values(options).join(' and ');
    test(`TypeScript ${version} finds the types in a ${type} project with ${settings}`, async () => {
      const folder = join(project, `types-${index}`);
      const common = { strict: true, target: 'es2022', types: ['node'], noEmit: true };
      write(folder, {
        'package.json': JSON.stringify({ type }),
        'tsconfig.json': JSON.stringify({
          compilerOptions: { ...common, skipLibCheck: true, ...options },
          files: ['main.ts'],
        }),
        'main.ts': typed,
      });
      const { stdout } = await run(compiler, ['-p', folder]).catch((error) => error);
      assert.equal(stdout, '');
    });
  }

  test('TypeScript 7 emits declarations for inferred types that lockstep does not export', async () => {
    const cwd = join(project, 'declarations');
    write(cwd, {
      'main.mts': `
        import type { Client, Election } from 'lockstep';
        export const read = (client: Client) => client.get('key');
        export const find = (election: Election) => election.leader();`,
    });
    const options = ['--ignoreConfig', '--declaration', '--skipLibCheck', '--module', 'nodenext'];
    await run(typeScript7, [...options, 'main.mts'], { cwd });
    assert.match(readFileSync(join(cwd, 'main.d.mts'), 'utf8'), /KeyValue/);
  });

  test('the types of all promised entries are whole, also those that come from other packages', async () => {
    const entries = filesIn(join(project, 'node_modules/lockstep/dist/types'))
      .filter((file) => file.endsWith('.d.ts') && !file.includes('internal'))
      .map((file, at) => `export * as entry${at} from 'lockstep/${file.replace('.d.ts', '')}';`);
    assert.ok(entries.length > 10, entries.join('\n'));
    const cwd = join(project, 'all-entries');
    write(cwd, { 'all.mts': entries.join('\n') });
    const common = '--target es2022 --strict --types node --noEmit --ignoreConfig all.mts';
    for (const settings of ['--module nodenext', '--module esnext --moduleResolution bundler']) {
      const words = `${settings} ${common}`.split(' ');
      const { stdout } = await run(typeScript7, words, { cwd }).catch((error) => error);
      assert.equal(stdout, '', settings);
    }
  });

  test('a CommonJS module accepts the client of an ECMAScript module', async () => {
    const cwd = join(project, 'mixed-modules');
    write(cwd, {
      'use.cts': "import type { Client } from 'lockstep'; export const use = (_: Client) => {};",
      'main.mts':
        "import { Client } from 'lockstep'; import { use } from './use.cjs'; use(Client.fromEnv());",
    });
    const words = '--module nodenext --strict --types node --noEmit --ignoreConfig main.mts'.split(
      ' ',
    );
    const { stdout } = await run(typeScript7, words, { cwd }).catch((error) => error);
    assert.equal(stdout, '');
  });

  test('a new project compiles with the settings that TypeScript 5 writes', async () => {
    const folder = join(project, 'new-project');
    write(folder, {
      'package.json': JSON.stringify({ type: 'module' }),
      'typed.ts': typed,
      'passes-on.ts': passesOn,
    });
    await run(typeScript5, ['--init'], { cwd: folder });
    const flags = ['--types', 'node', '--noEmit'];
    const { stdout } = await run(typeScript5, ['-p', folder, ...flags]).catch((error) => error);
    assert.equal(stdout, '');
  });

  test('esbuild and Vite make a page that takes locks over plain HTTP', {
    skip: noBrowser,
  }, async () => {
    write(project, {
      'page.ts': page,
      'index.html': '<!doctype html><script type="module" src="/page.ts"></script>',
    });
    await build({
      entryPoints: [join(project, 'page.ts')],
      bundle: true,
      format: 'esm',
      outfile: join(project, 'esbuild/page.js'),
      logLevel: 'silent',
    });
    write(project, {
      'esbuild/index.html': '<!doctype html><script type="module" src="page.js"></script>',
    });
    const vite = join(modules, 'vite/bin/vite.js');
    await run(process.execPath, [vite, 'build', '--base', './'], { cwd: project });

    const files = createServer((request, response) => {
      const path = join(project, new URL(request.url ?? '/', 'http://page').pathname);
      const type = path.endsWith('.js') ? 'text/javascript' : 'text/html';
      if (existsSync(path)) {
        response.writeHead(200, { 'content-type': type }).end(readFileSync(path));
      } else {
        response.writeHead(404).end();
      }
    });
    await new Promise<void>((resolve) => files.listen(0, '127.0.0.1', resolve));
    const { port } = files.address() as AddressInfo;
    // A name other than localhost has no secure context, in which crypto.randomUUID is missing.
    const origin = `http://app.test:${port}`;
    await using member = await startMember({
      listen: '127.0.0.1:0',
      dataDir: temporaryDirectory(),
      allowOrigins: [origin],
    });
    const browser = await openBrowser(['--host-resolver-rules=MAP app.test 127.0.0.1']);
    try {
      for (const folder of ['esbuild', 'dist']) {
        const tab = await browser.newPage();
        await tab.goto(`${origin}/${folder}/index.html?member=${member.clientAddress}`);
        await tab.waitForFunction(() => document.title !== '');
        assert.equal(await tab.title(), 'true true 21 false', folder);
      }
    } finally {
      await browser.close();
      files.close();
    }
  });
});
