// Started by code-caches.js. V8 compiles a function when it is first called, so this program runs
// the most common commands against a temporary member before it saves the compiled code.
import { renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ChunkLoader, cacheNameOf, chunksInFolder } from './chunk-loader.js';

const commands = [
  ['put', 'key', 'value'],
  ['get', 'key'],
  ['del', 'key'],
  ['status'],
  // Windows cannot run a command under a lock.
  ...(process.platform === 'win32' ? [] : [['lock', 'name', '--', 'true']]),
];

const { chunks, caches, names, entries, dataDir } = JSON.parse(process.argv[2]);
const withoutCaches = { ...chunksInFolder(chunks, caches), readCache: () => Buffer.alloc(0) };
const loader = new ChunkLoader(withoutCaches, createRequire(import.meta.url));

try {
  await runCommands();
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
// Even the cache of a chunk that has not run saves parsing it. Running commands may read the files
// at any moment.
for (const name of names) {
  const path = join(caches, cacheNameOf(name));
  writeFileSync(`${path}.${process.pid}`, loader.createCache(name));
  renameSync(`${path}.${process.pid}`, path);
}

async function runCommands() {
  const { startMember } = loader.require(entries.server ?? '@lockstep/server');
  const member = await startMember({ listen: '127.0.0.1:0', dataDir });
  try {
    process.env.LOCKSTEP_ENDPOINTS = member.clientAddress;
    for (const args of commands) {
      process.argv = [process.execPath, 'lockstep', ...args];
      await loader.require(entries.main).runProcess();
      if (process.exitCode !== 0) throw new Error(`"lockstep ${args.join(' ')}" failed`);
    }
  } finally {
    await member.close();
  }
}
