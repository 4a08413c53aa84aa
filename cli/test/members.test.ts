import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type StartOptions, startMember } from '@lockstep/server';
import { lockstep, type Outcome } from '../../test/support/command.ts';
import { startMember as startFakeMember } from '../../test/support/members/clients.ts';
import { assertEnds } from './support/outcomes.ts';

type At = (line: string, input?: string) => Promise<Outcome>;

async function start(t: TestContext, settings: StartOptions = {}): Promise<At> {
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-'));
  const place = { name: 'a', dataDir, listen: '127.0.0.1:0', walSegmentBytes: 1024 * 1024 };
  const member = await startMember({ ...place, ...settings });
  t.after(async () => {
    await member.close();
    rmSync(dataDir, { recursive: true });
  });
  await member.ready;
  const env = { LOCKSTEP_ENDPOINTS: member.clientAddress };
  return (line, input = '') => lockstep(line.split(' '), { env, input });
}

test('commands call a member that has not started by its peer address', async (t) => {
  const at = await start(t);
  const added = await at('member add d --peer-address 127.0.0.1:1 --output json');
  const { memberId } = JSON.parse(added.stdout.toString()).member;
  for (const line of ['member remove d', 'move-leader d', 'member remove ']) {
    const listed = `127\\.0\\.0\\.1:1 \\(${memberId}\\).*\n  a member has no name until it has started`;
    assertEnds(await at(line), 1, new RegExp(listed));
  }
  assertEnds(await at('member replace 127.0.0.1:1'), 1, /has no name to reuse: specify --name/);
  const { stdout } = await at(`member remove ${memberId}`);
  assert.equal(stdout.toString(), `member 127.0.0.1:1 (${memberId}) removed\n`);
});

test('health --cluster ignores a removed member that is restarting, but not one that serves', async (t) => {
  const [member, removed] = [await startFakeMember(t), await startFakeMember(t, { memberId: '9' })];
  const health = () =>
    lockstep(['health', '--cluster', '--endpoints', `${member.address},${removed.address}`]);
  assert.equal((await health()).exitCode, 1);
  removed.leaderId = undefined;
  const { exitCode, stderr } = await health();
  assert.equal(exitCode, 0);
  assert.match(stderr, /is not a started member/);
});

test('status prints errors below the table, whose width stays', async (t) => {
  const at = await start(t, { quotaBytes: 1024 * 1024 });
  const status = async () => (await at('status --output table')).stdout.toString().split('\n');
  const [border] = await status();
  await at('put large', 'x'.repeat(900_000));
  const lines = await status();
  assert.equal(lines[0], border);
  assert.match(lines[2] ?? '', /│ 1 +│$/);
  assert.match(lines[4] ?? '', /^a: .*quota/);
});
