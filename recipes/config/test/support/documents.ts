import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { type Dial, op } from '@lockstep/client';
import { RequestError } from '@lockstep/client/internal/protocol';
import { LiveDocument } from '@lockstep/config';
import { createTestCluster } from '@lockstep/server/testing';

/** Starts a one-member cluster with these keys in `app/`, and a directory for cache files. */
export async function startFolder(
  t: TestContext,
  values: Record<string, string> = {},
  seed?: number,
) {
  const cluster = await createTestCluster({ members: 1, seed });
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-cache-file-'));
  const documents: LiveDocument<unknown>[] = [];
  t.after(async () => {
    for (const document of documents) await document[Symbol.asyncDispose]();
    await cluster.close();
    rmSync(directory, { recursive: true });
  });
  const root = cluster.client();
  const settle = async (call: Promise<unknown>) => {
    await cluster.advanceUntil(call);
    await cluster.advance(100);
  };
  const put = (changes: Record<string, string>) =>
    settle(
      root.txn({
        success: Object.entries(changes).map(([name, value]) => op.put(`app/${name}`, value)),
      }),
    );
  let isDenied = false;
  /** Stands in for a revoked permission, because a test cluster has no authentication. */
  const dial: Dial = (url, handler) => {
    const transport = cluster.clientOptions().dial(url, handler);
    const send = (frame: string) => {
      const { id, method } = JSON.parse(frame);
      if (!isDenied || !/^(kv|watch)\./.test(method)) return transport.send([frame]);
      const error = new RequestError('permission_denied').toWire();
      queueMicrotask(() => handler.frame(JSON.stringify({ jsonrpc: '2.0', id, error })));
    };
    return {
      send: (frames) => frames.forEach(send),
      ping: () => transport.ping?.(),
      close: () => transport.close(),
    };
  };
  const open = async (options: object, folder = 'app/') => {
    const client = cluster.client({ dial });
    const document = await cluster.advanceUntil(LiveDocument.open(client, folder, options));
    documents.push(document);
    return document;
  };
  await put(values);
  return {
    cluster,
    root,
    directory,
    cacheFile: join(directory, 'app.cache'),
    settle,
    put,
    open,
    denyAccess() {
      isDenied = true;
    },
    /** Opens a document and closes it, which waits until its cache file is written. */
    async visit(options: object, folder = 'app/') {
      const document = await open(options, folder);
      const seen = { value: document.value, staleReason: document.staleReason };
      await document[Symbol.asyncDispose]();
      return seen;
    },
  };
}
