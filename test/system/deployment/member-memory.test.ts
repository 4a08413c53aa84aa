import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { builtCommand, ended } from '../../support/processes/built-command.ts';

interface Report {
  readonly semiSpaceMiB: number;
  readonly loadsUndici: boolean;
}

async function probeMember(t: TestContext, nodeOptions: string): Promise<Report> {
  const dataDir = mkdtempSync(join(tmpdir(), 'lockstep-memory-'));
  const member = fork(builtCommand, ['serve', '--data-dir', dataDir, '--listen', '127.0.0.1:0'], {
    execArgv: ['--require', fileURLToPath(new URL('memory-probe.cjs', import.meta.url))],
    env: { NODE_OPTIONS: nodeOptions },
    stdio: 'ignore',
  });
  const exit = ended(member);
  t.after(async () => {
    member.kill('SIGKILL');
    await exit;
    rmSync(dataDir, { recursive: true });
  });
  await once(member, 'message');
  member.send('probe');
  const [report] = await once(member, 'message');
  return report;
}

test('a member limits its young generation and does not load undici', async (t) => {
  const report = await probeMember(t, '--max-old-space-size=1024');
  assert.deepEqual(report, { semiSpaceMiB: 8, loadsUndici: false });
});

test('the user can choose a larger young generation', async (t) => {
  assert.equal((await probeMember(t, '--max-semi-space-size=16')).semiSpaceMiB, 16);
});
