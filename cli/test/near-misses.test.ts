import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lockstep, startLockstep } from '../../test/support/command.ts';
import { startMember } from '../../test/support/members/clients.ts';

test('"jobs list" and "lock list" keep their meaning, and name the command that lists', async (t) => {
  const env = { LOCKSTEP_ENDPOINTS: (await startMember(t)).address };
  const { exitCode, stdout, stderr } = await lockstep(['jobs', 'list', '-w', 'json'], { env });
  assert.deepEqual([exitCode, `${stdout}`], [0, '[]\n']);
  assert.match(stderr, /run: lockstep jobs$/m);
  const holder = startLockstep(['lock', 'list'], { env });
  await holder.seen('list/');
  holder.stop('SIGINT');
  assert.match((await holder.done).stderr, /run: lockstep inspect lock$/m);
  assert.equal((await lockstep(['lock', 'list', '--', 'true'], { env })).stderr, '');
});
