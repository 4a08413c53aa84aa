import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { startMember } from '@lockstep/server';
import { ChunkLoader } from '../../../packaging/chunk-loader.js';
import { builtCommand } from '../../support/processes/built-command.ts';
import { run, write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

/** Reports whether V8 accepted the cache of each chunk, and which other modules were loaded. */
const recorder = `
const vm = require('node:vm');
const { prototype } = require('node:module');
const seen = { cached: [], compiled: [], modules: [] };
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    seen[this.cachedDataRejected === false ? 'cached' : 'compiled'].push(options.filename);
  }
};
const load = prototype.require;
prototype.require = function (name) {
  seen.modules.push(name.replace('node:', ''));
  return load.call(this, name);
};
process.on('exit', () => console.error(JSON.stringify(seen)));
`;

test('get and lock run from the code cache, without loading TLS, zlib or the server', async () => {
  const folder = temporaryDirectory();
  write(folder, { 'recorder.cjs': recorder });
  await using member = await startMember({ listen: '127.0.0.1:0', dataDir: join(folder, 'data') });
  const words = ['-r', join(folder, 'recorder.cjs'), builtCommand];
  for (const line of ['get x', 'lock x -- true']) {
    const args = ['--endpoints', member.clientAddress, ...line.split(' ')];
    const { stderr } = await run(process.execPath, [...words, ...args]);
    const { cached, compiled, modules } = JSON.parse(stderr);
    assert.ok(cached.length > 0 && modules.includes('http'), stderr);
    assert.deepEqual(compiled, []);
    assert.deepEqual(
      modules.filter((name: string) => /^(https|tls|zlib|@lockstep\/.*)$/.test(name)),
      [],
    );
  }
});

test('the CLI warns about a TTL that looks like milliseconds, unless it has a unit', async () => {
  const dataDir = join(temporaryDirectory(), 'data');
  await using member = await startMember({ listen: '127.0.0.1:0', dataDir });
  const warningFor = async (ttl: string) => {
    const args = ['--endpoints', member.clientAddress, 'lock', 'x', '--ttl', ttl, '--', 'true'];
    return (await run(process.execPath, [builtCommand, ...args])).stderr;
  };
  assert.match(await warningFor('3000'), /ttl is 3000 seconds \(50 minutes\)/);
  assert.equal(await warningFor('50m'), '');
});

function loaderOf(source: string, readCache: () => Buffer, requireModule = (_: string) => ({})) {
  const store = { folder: 'chunks', readChunk: () => Buffer.from(source), readCache };
  return new ChunkLoader(store, requireModule);
}

function missing(): never {
  throw new Error('no such file');
}

test('a chunk runs as written if its cache is missing, truncated or from another source of the same length', () => {
  const cacheOf = (source: string): Buffer => {
    const loader = loaderOf(source, missing);
    loader.require('./a.cjs');
    return loader.createCache('a.cjs');
  };
  const source = "module.exports = 'nëw';";
  const own = cacheOf(source);
  const other = cacheOf("module.exports = 'öld';");
  const reads = [missing, () => own, () => own.subarray(0, -40), () => other];
  for (const [index, read] of reads.entries()) {
    // V8 would ignore the cache of a file name and source that it has already compiled.
    assert.equal(loaderOf(source, read).require(`./${index}.cjs`), 'nëw');
  }
});

test('a slow module is loaded once, when one of its exports is first used', () => {
  const loaded: string[] = [];
  const loader = loaderOf("module.exports = require('node:tls');", missing, (name) => {
    loaded.push(name);
    return { connect: 'connect' };
  });
  const tls = loader.require('./a.cjs');
  assert.deepEqual(loaded, []);
  assert.deepEqual([tls.connect, tls.other], ['connect', undefined]);
  assert.deepEqual(loaded, ['node:tls']);
});

test('a stack trace names the function, the chunk and the line', () => {
  const loader = loaderOf('\nfunction explode() {\nthrow new Error();\n}\nexplode();', missing);
  assert.throws(() => loader.require('./a.cjs'), { stack: /at explode \(chunks.a\.cjs:3:7\)/ });
});
