import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Client, Maintenance, type RangeReply } from '@lockstep/client';
import { startMember } from '@lockstep/server';

/** Small, because a new data directory is then created faster. */
export const segmentBytes = 64 * 1024;

/** Creates a directory that is deleted after the test. */
export function ownDirectory(t: TestContext): string {
  const made = mkdtempSync(join(tmpdir(), 'lockstep-files-'));
  t.after(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

/** Runs a member on a directory while `use` runs. */
export async function withMember<T>(
  dataDir: string,
  use: (client: Client) => Promise<T>,
): Promise<T> {
  const place = { dataDir, listen: '127.0.0.1:0', walSegmentBytes: segmentBytes };
  await using member = await startMember(place);
  await using client = new Client({ endpoints: member.clientAddress });
  return await use(client);
}

export const everything = (client: Client): Promise<RangeReply> => client.range({ prefix: '' });

/** Creates the data directory of a stopped member with three keys, and a snapshot of it. */
export async function savedState(t: TestContext) {
  const directory = ownDirectory(t);
  const [dataDir, file] = [join(directory, 'member'), join(directory, 'backup.snap')];
  const revision = await withMember(dataDir, async (client) => {
    for (const key of ['a', 'b', 'c']) await client.put(key, `1 of ${key}`);
    const parts: Uint8Array[] = [];
    for await (const part of await new Maintenance(client).snapshot()) parts.push(part);
    writeFileSync(file, Buffer.concat(parts));
    return (await everything(client)).header.revision;
  });
  return { directory, dataDir, file, revision };
}
