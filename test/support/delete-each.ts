import { type Client, op } from '@lockstep/client';

/** Deletes the keys with a prefix by name. Unlike a range delete, this frees locks. */
export async function deleteEach(client: Client, prefix: string): Promise<number> {
  const kvs = await Array.fromAsync(client.scan({ prefix }, { keysOnly: true }));
  for (let at = 0; at < kvs.length; at += 100)
    await client.txn({
      success: kvs.slice(at, at + 100).map(({ keyBytes }) => op.delete(keyBytes)),
    });
  return kvs.length;
}
