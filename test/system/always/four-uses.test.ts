/** Tries each use of Lockstep once, with the built command and libraries in real processes. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { freePortRun } from '../../support/network/ports.ts';
import { lockstep, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';

describe('the four uses, with one member', { concurrency: 2 }, () => {
  let member: Program;
  const variables = { LOCKSTEP_ENDPOINTS: '' };

  before(async () => {
    variables.LOCKSTEP_ENDPOINTS = `127.0.0.1:${await freePortRun(2)}`;
    const args = ['serve', '--listen', variables.LOCKSTEP_ENDPOINTS];
    member = new Program(args, { directory: temporaryDirectory() });
    await member.serving;
  });
  after(() => stop(member));

  async function stop(program: Program): Promise<void> {
    program.kill('SIGTERM');
    await program.ended();
  }

  function start(t: TestContext, args: readonly string[], directory?: string): Program {
    const program = new Program(args, { variables, directory });
    t.after(() => stop(program));
    return program;
  }

  function startNode(t: TestContext, source: string): Program {
    const imports = `import { Client } from 'lockstep/client'; const client = new Client({ endpoints: process.env.LOCKSTEP_ENDPOINTS });`;
    const program = new Program(['--input-type=module', '--eval', imports + source], {
      executable: process.execPath,
      directory: join(import.meta.dirname, '../../..'),
      variables,
    });
    t.after(() => stop(program));
    return program;
  }

  async function answer(...args: readonly string[]) {
    return JSON.parse((await lockstep([...args, '--output', 'json'], { variables })).stdout);
  }

  test('a lock: the second command starts when the first has ended', async (t) => {
    const directory = temporaryDirectory();
    const hold = 'echo holds; until [ -e go ]; do sleep 0.05; done; touch ended';
    const first = start(t, ['lock', 'nightly', '--', 'sh', '-c', hold], directory);
    await first.said(/holds/);
    const second = start(t, ['lock', 'nightly', '--', 'test', '-e', 'ended'], directory);
    await until('the second command waits', async () => {
      return (await answer('inspect', 'lock', 'nightly')).waiting.length === 1;
    });
    writeFileSync(join(directory, 'go'), '');
    assert.deepEqual([(await first.ended()).code, (await second.ended()).code], [0, 0]);
  });

  test('an election with a job: only the leader runs it, and the next process takes over', async (t) => {
    const service = `
      import { PeriodicJob } from 'lockstep/election';
      const task = (term) => console.log('run ' + term.token);
      const job = new PeriodicJob(client, 'report', { everyMs: 300, task });
      process.once('SIGTERM', () => job.stop());
      await job.run();
      await client.close();`;
    const first = startNode(t, service);
    const [, firstToken] = await first.said(/run (\d+)/);
    const second = startNode(t, service);
    await until('the second process waits', async () => {
      return (await answer('inspect', 'election', 'report')).waiting.length === 1;
    });
    assert.equal(second.stdout, '');
    await stop(first);
    const [, secondToken] = await second.said(/run (\d+)/);
    assert.ok(Number(secondToken) > Number(firstToken));
  });

  test('a watch: a program gets the present value, and then the change', async (t) => {
    await answer('put', 'config/color', 'blue');
    const program = startNode(
      t,
      `for await (const { kv } of client.watch({ prefix: 'config/', initial: true }))
         if (kv) console.log(kv.key, kv.value);`,
    );
    await program.said(/blue/);
    await answer('put', 'config/color', 'green');
    await program.said(/green/);
    assert.equal(program.stdout, 'config/color blue\nconfig/color green\n');
  });

  test('a reboot: the second host goes down when the first is back', async (t) => {
    await answer('reboot', 'groups', 'set', 'web', '--limit', '1', '--soak', '1s', '--no-canary');
    const events = join(temporaryDirectory(), 'events');
    const update = async (id: string): Promise<void> => {
      const root = temporaryDirectory();
      const boot = (bootId: string): Program => {
        writeFileSync(join(root, 'boot-id'), bootId);
        const agent = `reboot agent --group web --id ${id} --no-member --root ${root} --state-dir state`;
        const host = '--boot-id-file boot-id --source file:/needed --reboot-command';
        const reboot = `echo down >> ${events}; rm needed; kill $PPID`;
        return start(t, [...`${agent} ${host}`.split(' '), reboot], root);
      };
      writeFileSync(join(root, 'needed'), '');
      await boot('1').ended(120_000);
      assert.ok(!existsSync(join(root, 'needed')), 'the agent has run the reboot command');
      writeFileSync(events, 'up\n', { flag: 'a' });
      await boot('2').said(/back in service/);
    };
    await Promise.all([update('a'), update('b')]);
    assert.equal(readFileSync(events, 'utf8'), 'down\nup\ndown\nup\n');
    await until('the fleet is patched', async () => (await answer('reboot', 'patched')).isPatched);
  });
});
