/** Long-running commands whose output cannot be written keep running, and stop as usual. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { freePorts } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import {
  type MemberPlan,
  planMembers,
  serveArguments,
  startCluster,
} from '../../support/processes/real-cluster.ts';

interface Output {
  readonly redirection?: string;
  /** Closes the output while the command runs. */
  close?(program: Program): void;
}

/** Returns the path of a terminal, and a function that closes it. */
async function terminal(t: TestContext): Promise<{ path: string; close(): void }> {
  // Prints the name of a new terminal, and keeps it open until the end of its input.
  const holder = spawn('script', ['--quiet', '--command', 'tty; cat', '/dev/null'], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  t.after(() => holder.kill('SIGKILL'));
  const [line] = await once(holder.stdout, 'data');
  return { path: String(line).trim(), close: () => void holder.kill('SIGKILL') };
}

const outputs: Readonly<Record<string, (t: TestContext) => Output | Promise<Output>>> = {
  'a full disk': () => ({ redirection: '>/dev/full 2>&1' }),
  'a closed pipe': () => ({ close: (program) => program.deafen() }),
  'a pipe without a reader': (t) => {
    const pipe = join(temporaryDirectory(), 'pipe');
    execFileSync('mkfifo', [pipe]);
    const held = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK);
    t.after(() => closeSync(held));
    assert.throws(() => {
      for (;;) writeSync(held, 'x'.repeat(1024));
    }, /EAGAIN/);
    return { redirection: `>${pipe} 2>&1` };
  },
  'a closed terminal': async (t) => {
    const { path, close } = await terminal(t);
    return { redirection: `>${path} 2>&1`, close };
  },
  'a terminal without a reader': async (t) => {
    const { path } = await terminal(t);
    return { redirection: `>${path} 2>&1` };
  },
};

async function plan(): Promise<MemberPlan> {
  const [only] = await planMembers(1);
  assert(only !== undefined);
  return only;
}

/** Raises and clears an alarm. A member logs both. */
async function logTwoLines(address: string): Promise<void> {
  for (const action of ['ACTIVATE', 'DEACTIVATE']) {
    const body = JSON.stringify({ action, memberID: '1', alarm: 'NOSPACE' });
    const { status } = await http(address, '/v3/maintenance/alarm', { method: 'POST', body });
    assert.equal(status, 200);
  }
}

async function lostLines(address: string): Promise<number> {
  const { body } = await http(address, '/metrics');
  return Number(/^lockstep_log_lines_lost_total (\d+)$/m.exec(body)?.[1]);
}

describe('a member serves clients and stops on SIGTERM if its output is', () => {
  for (const [name, open] of Object.entries(outputs)) {
    test(name, async (t) => {
      const { redirection, close } = await open(t);
      const { clientAddress, ...rest } = await plan();
      // `serve` is not the first argument, so Program opens no IPC channel. With a channel, a
      // member prints less.
      const args = ['--timeout', '5s', ...serveArguments({ ...rest, clientAddress })];
      const program = new Program(args, redirection === undefined ? {} : { redirection });
      t.after(() => program.kill('SIGKILL'));
      await until('the member answers', () => http(clientAddress, '/readyz'), {
        describe: () => program.describe(),
      });
      close?.(program);
      // More than a pipe holds.
      for (let round = 0; round < 250; round++) await logTwoLines(clientAddress);
      if (name.includes('reader')) assert.equal(await lostLines(clientAddress), 0, 'lines wait');
      else await until('lines are lost', async () => (await lostLines(clientAddress)) >= 500);
      program.kill('SIGTERM');
      assert.deepEqual(await program.ended(), { code: 0, signal: null });
    });
  }
});

test('a watch runs its command and stops on SIGTERM while nothing reads its output', async (t) => {
  const cluster = await startCluster(t, 1);
  const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
  const { redirection = '' } = (await outputs['a pipe without a reader']?.(t)) ?? {};
  const file = join(temporaryDirectory(), 'runs');
  // The watch prints a warning for each failed run.
  const script = `echo >> ${file}; exit 3`;
  const program = new Program(['watch', 'key', '--', 'sh', '-c', script], {
    redirection,
    variables,
  });
  t.after(() => program.kill('SIGKILL'));
  const lines = (): number => (existsSync(file) ? readFileSync(file, 'utf8').length : 0);
  for (let run = 1; run <= 3; run++) {
    const put = async (): Promise<boolean> => {
      await lockstep(['put', 'key', `${run}`], { variables });
      return lines() >= run;
    };
    await until(`run ${run}`, put, { describe: () => program.describe() });
  }
  program.kill('SIGTERM');
  assert.deepEqual(await program.ended(), { code: 0, signal: null });
});

describe('with output to a full disk or a closed pipe,', () => {
  const both = [outputs['a full disk'], outputs['a closed pipe']];

  test('an agent reboots its host', async (t) => {
    const cluster = await startCluster(t, 1);
    for (const [at, open] of both.entries()) {
      const output = (await open?.(t)) ?? {};
      const endpoints = cluster.endpoints.join(',');
      const group = `group-${at}`;
      const policy = ['--limit', '1', '--soak', '1ms'];
      const setGroup = ['--endpoints', endpoints, 'reboot', 'groups', 'set', group, ...policy];
      assert.equal((await lockstep(setGroup)).code, 0);
      const directory = temporaryDirectory();
      const file = (name: string): string => join(directory, name);
      writeFileSync(file('boot-id'), 'boot-1\n');
      const program = new Program(
        [
          ...['reboot', 'agent', '--group', group, '--id', group, '--state-dir', file('state')],
          ...['--boot-id-file', file('boot-id'), '--source', `file:${file('need')}`],
          ...['--poll', '100ms', '--reboot-command', `touch ${file('rebooted')}`],
        ],
        { ...output, variables: { LOCKSTEP_ENDPOINTS: endpoints } },
      );
      t.after(() => program.kill('SIGKILL'));
      await until('the agent runs', () => existsSync(file('state')), {
        describe: () => program.describe(),
      });
      output.close?.(program);
      writeFileSync(file('need'), 'a new kernel\n');
      await until('the reboot command runs', () => existsSync(file('rebooted')), {
        describe: () => program.describe(),
      });
      program.kill('SIGTERM');
      assert.deepEqual(await program.ended(), { code: 0, signal: null });
    }
  });

  test('reboot serve answers hosts', async (t) => {
    const cluster = await startCluster(t, 1);
    for (const open of both) {
      const output = (await open?.(t)) ?? {};
      const [port] = await freePorts(1);
      const address = `127.0.0.1:${port}`;
      const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
      const program = new Program(['reboot', 'serve', '--listen', address], {
        ...output,
        variables,
      });
      t.after(() => program.kill('SIGKILL'));
      const describe = (): string => program.describe();
      await until('the server answers', () => http(address, '/'), { describe });
      output.close?.(program);
      // Each change is a line of the log.
      for (const group of ['a', 'b', 'c']) {
        const set = ['reboot', 'groups', 'set', group, '--limit', '1'];
        assert.equal((await lockstep(set, { variables })).code, 0);
      }
      await http(address, '/');
      program.kill('SIGTERM');
      assert.deepEqual(await program.ended(), { code: 0, signal: null });
    }
  });
});
