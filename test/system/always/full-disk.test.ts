import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { Client, LockstepError, Maintenance } from '@lockstep/client';
import { lockstep, until } from '../../support/processes/processes.ts';
import { withLinuxPrograms } from '../../support/processes/programs.ts';
import {
  MemberProcess,
  planMembers,
  serveArguments,
  smallFiles,
} from '../../support/processes/real-cluster.ts';
import { smallDisk } from '../support/small-disk.ts';

const value = 'v'.repeat(4 * 1024);
const writesMax = 5_000;
const linux = withLinuxPrograms('prlimit');

describe('a member whose disk another program has filled stops with an error, and loses nothing when it restarts with free space', {
  concurrency: 2,
}, () => {
  test('when the log cannot grow', linux, (t) => fullDisk(t, ['--wal-segment-bytes', '1048576']));
  test('when a snapshot cannot be written', linux, (t) => fullDisk(t, smallFiles));
});

async function fullDisk(t: TestContext, flags: readonly string[]): Promise<void> {
  const disk = smallDisk(16);
  t.diagnostic(disk.kind);
  const [plan, second] = await planMembers(2, flags);
  assert(plan !== undefined && second !== undefined);
  const initialCluster = `a=${plan.peerAddress}`;
  const dataDir = join(disk.directory, 'a');
  const member = new MemberProcess({ ...plan, initialCluster, dataDir });
  t.after(() => member.kill());
  member.start();
  await member.ready();

  const acknowledged: string[] = [];
  await using client = new Client({ endpoints: member.address, callTimeoutMs: 2_000 });
  const write = async (key: string, options = {}): Promise<boolean> => {
    try {
      await client.put(key, value, options);
      acknowledged.push(key);
      return true;
    } catch (error) {
      assert(error instanceof LockstepError, String(error));
      return false;
    }
  };
  for (let number = 0; number < 20; number++) {
    assert(await write(`before/${number}`, { timeoutMs: 5_000 }));
  }
  disk.fill(member.program.pid);
  let number = 0;
  while (await write(`during/${number}`)) {
    assert(++number < writesMax, 'the member keeps writing to a full disk');
  }
  // The alarm rejects puts, but deletes continue until the log is full.
  await assert.rejects(async () => {
    while (++number < writesMax) await client.delete(value.repeat(8));
  });
  assert.deepEqual(await member.program.ended(), { code: 1, signal: null });
  const { stderr } = member.program;
  assert.match(
    stderr,
    /^lockstep: the member stopped: .*(ENOSPC|EFBIG|File too large).*restart the member$/m,
  );
  assert.match(stderr, /Free up disk space|[Cc]heck the disk/);
  assert.doesNotMatch(stderr, /\n\s+at /);

  if (disk.kind === 'a full file system') {
    const newcomer = { ...second, name: 'a', dataDir: join(disk.directory, 'b') };
    const args = serveArguments({ ...newcomer, initialCluster: `a=${second.peerAddress}` });
    const started = await lockstep(args);
    assert.equal(started.code, 1);
    assert.match(started.stderr, /ENOSPC.*[Ff]ree up (some )?space/);
  }

  disk.free();
  member.start();
  await member.ready();
  await using reader = new Client({ endpoints: member.address });
  const { kvs } = await reader.range({ prefix: '' }, { keysOnly: true });
  const found = new Set(kvs.map(({ key }) => key));
  assert.deepEqual(
    acknowledged.filter((key) => !found.has(key)),
    [],
  );
  await until('the stored alarm ends', async () => {
    const { alarms } = await new Maintenance(reader).status();
    return alarms.length === 0;
  });
  await reader.put('after', value);
}
