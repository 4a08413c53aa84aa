/** The packed client on each runtime that the manual names. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, type TestContext, test } from 'node:test';
import { Client, type ClientOptions } from '@lockstep/client';
import { startMember } from '@lockstep/server';
import { build } from 'esbuild';
import { TestAuthority } from '../../support/certificates.ts';
import { freePorts } from '../../support/network/ports.ts';
import { TcpProxy } from '../../support/network/tcp-proxy.ts';
import { projectWithPacked, run, write } from '../../support/processes/installed-package.ts';
import { http, Program, temporaryDirectory } from '../../support/processes/processes.ts';
import { isListening, Server } from '../../support/processes/server.ts';
import { installPackage } from './install.ts';

const expected = {
  first: 'größer',
  isLargeEqual: true,
  afterCut: 'reconnected',
  holders: 1,
  holdersAtEnd: 0,
};
const manual = readFileSync(new URL('../../../docs/guide/connect.md', import.meta.url), 'utf8');
const rows = [
  ...(manual
    .slice(manual.indexOf('## Other runtimes'))
    .split('\n## ')[0]
    ?.matchAll(/^\| (\w+).* \| (.*) \|$/gm) ?? []),
].slice(1);

/** Returns the code in the manual's note on a runtime, such as its flags. */
function codeFor(runtime: string): string {
  const note = rows.find(([, name]) => name === runtime)?.[2] ?? '';
  return /`(.*?)`/.exec(note)?.[1] ?? assert.fail(`the manual has no code for ${runtime}`);
}

let project = '';
before(async () => {
  project = await projectWithPacked(['client', 'recipes/locks']);
  for (const file of ['scenario.js', 'program.js', 'worker.js']) {
    cpSync(join(import.meta.dirname, file), join(project, file));
  }
});

/**
 * Starts a member behind a proxy, which cuts its connections when the scenario asks for it. Returns
 * the options of a client.
 */
async function serve(t: TestContext, authority?: TestAuthority): Promise<ClientOptions> {
  const files = authority?.issue('member');
  const own = authority?.issue('client');
  const member = await startMember({
    dataDir: temporaryDirectory(),
    listen: '127.0.0.1:0',
    ...(files && {
      certFile: files.certFile,
      keyFile: files.keyFile,
      trustedCaFile: authority?.caFile,
      clientCertAuth: true,
    }),
  });
  const tls = own && { ca: authority?.ca, cert: own.cert, key: own.key };
  const optionsFor = (address: string) => ({
    endpoints: `${tls ? 'https' : 'http'}://${address}`,
    tls,
  });
  const proxy = await TcpProxy.start(member.clientAddress);
  const client = new Client(optionsFor(member.clientAddress));
  t.after(async () => {
    proxy.close();
    await client.close({ drainMs: 0 });
    await member.close();
  });
  const cutOnRequest = async (): Promise<void> => {
    await client.watch({ key: 'cut', startRevision: 1 })[Symbol.asyncIterator]().next();
    proxy.cut();
    await client.put('w/after', 'reconnected');
  };
  cutOnRequest().catch(() => {}); // The scenario reports what is missing.
  return optionsFor(proxy.address);
}

async function noteVersion(t: TestContext, executable: string): Promise<void> {
  t.diagnostic((await run(executable, ['--version'])).stdout.split('\n')[0] ?? '');
}

const likeNode = [
  { name: 'Node', install: async () => process.execPath, flags: [] },
  { name: 'Bun', install: () => installPackage('bun'), flags: [] },
  {
    name: 'Deno',
    install: () => installPackage('deno'),
    flags: ['run', ...codeFor('Deno').split(' ')],
  },
];

test('the manual names no runtime that is not tested', () => {
  assert.deepEqual(
    rows.map(([, name]) => name),
    ['Bun', 'Deno', 'workerd'],
  );
});

for (const { name, install, flags } of likeNode) {
  for (const withTls of [false, true]) {
    const how = withTls ? 'with TLS and a client certificate' : 'without TLS';
    test(`${name} puts, watches, takes a lock, reconnects and exits, ${how}`, {}, async (t) => {
      const executable = await install();
      await noteVersion(t, executable);
      const options = await serve(t, withTls ? new TestAuthority(t) : undefined);
      const variables = {
        DENO_NO_UPDATE_CHECK: '1',
        DENO_DIR: temporaryDirectory(),
        DO_NOT_TRACK: '1',
      };
      const args = [...flags, 'program.js', JSON.stringify(options)];
      const program = new Program(args, { executable, directory: project, variables });
      t.after(() => program.kill('SIGKILL'));
      assert.equal((await program.ended()).code, 0, program.describe());
      assert.deepEqual([JSON.parse(program.stdout), program.stderr], [expected, '']);
    });
  }
}

test('workerd puts, watches, takes a lock and reconnects within a request', async (t) => {
  const executable = await installPackage('workerd');
  await noteVersion(t, executable);
  await build({
    entryPoints: [join(project, 'worker.js')],
    outfile: join(project, 'bundle.js'),
    bundle: true,
    format: 'esm',
    conditions: codeFor('workerd').split(','),
  });
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const config = `
    using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (modules = [(name = "main", esModule = embed "bundle.js")], compatibilityDate = "2026-01-01")),
        (name = "internet", network = (allow = ["local"])),
      ],
      sockets = [(name = "http", address = "${address}", http = (), service = "main")],
    );`;
  write(project, { 'config.capnp': config });
  const workerd = new Server({
    name: 'workerd',
    address,
    executable,
    args: ['serve', 'config.capnp'],
    directory: project,
    isReady: () => isListening({ port }),
  });
  t.after(() => workerd.kill());
  await workerd.run();
  const request = { method: 'POST', body: JSON.stringify(await serve(t)), timeoutMs: 60_000 };
  const { status, body } = await http(address, '/', request);
  assert.equal(status, 200, workerd.describe());
  assert.deepEqual(JSON.parse(body), expected);
});
