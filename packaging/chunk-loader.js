// Loads the chunks of the bundled CLI with V8 code caches, which save parsing and compiling them at
// every start.
//
// `module.enableCompileCache` doesn't apply to a single executable. With the cache that Node builds
// into one, `--version`, `get` and `put` take 45% to 65% more CPU time on Node 26: 152 ms instead
// of 105 ms for `get`.
import { isAscii } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';

/**
 * Modules that are slow to load, and that many commands import without using: `ws` imports TLS and
 * zlib for every connection, for example. They are loaded on the first access to one of their
 * exports.
 */
const deferred =
  /^(node:)?(child_process|dns|dns\/promises|fs\/promises|https|os|stream\/consumers|timers\/promises|tls|worker_threads|zlib)$|\/process-output$/;

export class ChunkLoader {
  #store;
  #requireModule;
  #chunks = new Map();

  /**
   * @param store has the `folder` that stack traces show, and `readChunk` and `readCache`, which
   * take a file name.
   * @param requireModule loads everything that is not a chunk.
   */
  constructor(store, requireModule) {
    this.#store = store;
    this.#requireModule = requireModule;
  }

  require = (specifier) => {
    if (deferred.test(specifier)) return loadOnAccess(() => this.#requireModule(specifier));
    if (!specifier.startsWith('./')) return this.#requireModule(specifier);
    const chunk = this.#compile(specifier.slice(2));
    if (chunk.module === undefined) {
      const module = {
        exports: {},
        get url() {
          return pathToFileURL(chunk.filename).href;
        },
      };
      chunk.script.runInThisContext()(module, this.require);
      chunk.module = module;
    }
    return chunk.module.exports;
  };

  /** Returns the cache file for a chunk. It includes every function that has run so far. */
  createCache(name) {
    const { source, script } = this.#compile(name);
    return Buffer.concat([cacheHeader(source), source, script.createCachedData()]);
  }

  #compile(name) {
    if (!this.#chunks.has(name)) {
      const source = this.#store.readChunk(name);
      const filename = this.#store.folder + sep + name;
      const text = source.toString(isAscii(source) ? 'latin1' : 'utf8');
      const wrapped = `(function (module, require) { 'use strict'; ${text}\n})`;
      const script = new Script(wrapped, { filename, cachedData: this.#cachedData(name, source) });
      this.#chunks.set(name, { source, filename, script });
    }
    return this.#chunks.get(name);
  }

  /**
   * V8 accepts the cache of any source with the same length, and of other Node builds with the same
   * V8 version. A cache file therefore starts with the build and a copy of the source, which is
   * faster to compare than a hash is to compute.
   */
  #cachedData(name, source) {
    let cache;
    try {
      cache = this.#store.readCache(cacheNameOf(name));
    } catch {
      return undefined;
    }
    for (const expected of [cacheHeader(source), source]) {
      if (!expected.equals(cache.subarray(0, expected.length))) return undefined;
      cache = cache.subarray(expected.length);
    }
    return cache;
  }
}

export function chunksInFolder(folder, cacheFolder) {
  return {
    folder,
    readChunk: (name) => readFileSync(folder + sep + name),
    readCache: (name) => readFileSync(cacheFolder + sep + name),
  };
}

export function cacheNameOf(chunkName) {
  return `${chunkName}.cache`;
}

function cacheHeader(source) {
  return Buffer.from(`${process.version} ${process.platform} ${process.arch} ${source.length}\n`);
}

function loadOnAccess(load) {
  let exports;
  const get = (_, name) => {
    if (name === '__esModule') return undefined;
    exports ??= load();
    return exports[name];
  };
  // For a default or namespace import, esbuild reads `__esModule` and creates an object with the
  // same prototype.
  return Object.create(new Proxy({}, { get }));
}
