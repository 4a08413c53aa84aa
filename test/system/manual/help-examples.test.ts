import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Command } from 'commander';
import { pathOf } from '../../../cli/src/framework/command-path.ts';
import { processIo } from '../../../cli/src/framework/io.ts';
import { buildProgram } from '../../../cli/src/program.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { lockstepScript } from '../../support/processes/built-command.ts';
import { hazardIn } from '../../support/processes/machine-guard.ts';
import { http, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';

/** Commands that run until Ctrl-C, and the output that shows that they have started. */
const longRunning: readonly (readonly [line: RegExp, startedOutput: RegExp])[] = [
  [/^lockstep serve/, /is serving clients on/],
  [/^lockstep dev/, /The cluster is up/],
  [/^lockstep (reboot serve|exporter)/, /serves (FleetLock|metrics) at http/],
  [/^lockstep watch|^lockstep get .*--watch$/, /config\/\w|hello/],
  [/^lockstep files (?!.*--once)/, /reload/],
  [/^lockstep lease keep-alive \d+$/, /keepalived/],
  [/^lockstep lock nightly$/, /^nightly\/[0-9a-f]+\./],
  [/^lockstep semaphore acquire gpu$/, /^gpu\/permits\/[0-9a-f]+\./],
  [/^lockstep elect billing [\d.:]+$/, /^billing\/[0-9a-f]+\./],
  [/^lockstep elect billing --listen/, /"leader":/],
  [/^lockstep reboot status --watch/, /the fleet: /],
  [/^lockstep reboot history --follow/, /"kind":"group set"/],
  [/^lockstep reboot agent (?!.*--dry-run)/, /started on .* in group web/],
];

const stoppedMember = [
  'lockstep snapshot save member.snap --force',
  'lockstep snapshot restore member.snap --data-dir ./member-data',
];

/**
 * Creates what a command's examples assume to exist. Like the examples, each line runs only once.
 */
const fixtures = {
  '': [`echo '{"color":"green"}' > app.json`],
  copy: ['lockstep put staging/color blue'],
  rename: ['lockstep put feature/beta on'],
  export: ['lockstep put app/db/port 5432'],
  history: ['lockstep put app/color blue', 'lockstep put app/color red'],
  'member recover': stoppedMember,
  'member writes': stoppedMember,
  'reboot agent-role': ['lockstep reboot groups set web --limit 1'],
  'reboot import': [
    `echo '{"semaphore":1,"max":2,"holders":["1c09ca98649c4c7abc779cd04c96812e"]}' > web.json`,
  ],
  'reboot now': [
    `echo '{"total_slots":1,"holders":["web-1"]}' > web-1.json`,
    'lockstep reboot import airlock web-1.json --group web --apply',
  ],
};

/** Returns the lines under "Examples:" in the help text of each command. */
async function examples(): Promise<Map<string, string[]>> {
  const found = new Map<string, string[]>();
  const read = async (command: Command): Promise<void> => {
    const path = pathOf(command);
    const { stdout, exitCode } = await lockstep([...path, '--help']);
    assert.equal(exitCode, 0);
    const shown = /^Examples:\n((?: {2}.*\n)+)/m.exec(stdout.toString())?.[1] ?? '';
    const lines = shown.split('\n').map((line) => line.trim());
    // A command group lists its subcommands instead of examples.
    if (command.commands.length === 0 || path.length === 0) {
      found.set(
        path.join(' '),
        lines.filter((line) => line !== '' && !line.startsWith('#')),
      );
    }
    for (const child of command.commands) await read(child);
  };
  await read(buildProgram(processIo).command);
  return found;
}

describe('the examples of the help texts', () => {
  const home = temporaryDirectory();
  let cluster: Program;
  /** The FleetLock server for examples that use the default address. */
  let fleetLock: Program;
  let fleetLockPort = 0;
  /**
   * A member in place of the etcd of the examples. It is also the store of the FleetLock server.
   */
  let etcd: Program;
  let etcdPort = 0;
  /** The next of the ports that replace other hosts in the examples. Nothing listens on them. */
  let unusedPort = 0;
  let endpoints: readonly string[] = [];
  /** Commands with an example that must not run on this machine. */
  const withheld = new Set<string>();

  /**
   * Runs a line in a shell with `lockstep` on its PATH and the cluster as the default endpoints.
   */
  function shell(line: string, variables: Readonly<Record<string, string>> = {}): ChildProcess {
    const env = {
      HOME: home,
      PATH: `${home}:${process.env.PATH ?? ''}`,
      LOCKSTEP_ENDPOINTS: endpoints.join(','),
      LOCKSTEP_WAL_SEGMENT_BYTES: '1048576',
      ...variables,
    };
    // An example adds a line to ~/.bashrc, which bash reads if its standard input is a socket.
    return spawn('bash', ['--norc', '-c', line], { cwd: home, env, stdio: 'pipe', detached: true });
  }

  const from = process.cwd();
  before(async () => {
    // Some examples write files into the current directory.
    process.chdir(home);
    writeFileSync(join(home, 'lockstep'), `#!/bin/sh\n${lockstepScript()}\n`);
    chmodSync(join(home, 'lockstep'), 0o755);
    mkdirSync(join(home, '.zsh'));
    const base = await freePortRun(6);
    endpoints = [0, 2, 4].map((offset) => `127.0.0.1:${base + offset}`);
    cluster = new Program(['dev', '--base-port', String(base)], {
      variables: { LOCKSTEP_WAL_SEGMENT_BYTES: '1048576' },
    });
    await cluster.said(/The cluster is up/);
    await until('the cluster has a leader', async () => {
      const answers = await Promise.all(endpoints.map((at) => http(at, '/readyz')));
      return answers.every(({ status }) => status === 200);
    });
    unusedPort = await freePortRun(8);
    etcdPort = await freePortRun(2);
    const other = `127.0.0.1:${etcdPort}`;
    etcd = new Program(['serve', '--listen', other, '--data-dir', 'etcd'], {
      variables: { LOCKSTEP_WAL_SEGMENT_BYTES: '1048576' },
    });
    await etcd.serving;
    // The FleetLock server uses another store, because one example temporarily enables
    // authentication on the cluster.
    const policy = { method: 'PUT', body: '{"limit":{"count":1}}' };
    await http(other, '/v1/kv/reboot/groups/jobs', policy);
    fleetLockPort = await freePortRun(1);
    const listen = `127.0.0.1:${fleetLockPort}`;
    fleetLock = new Program(['reboot', 'serve', '--listen', listen, '--endpoints', other]);
    await fleetLock.said(/FleetLock at/);
  });
  after(async () => {
    process.chdir(from);
    fleetLock.kill('SIGINT');
    assert.equal((await fleetLock.ended()).code, 0, fleetLock.describe());
    etcd.kill('SIGKILL');
    cluster.kill('SIGINT');
    assert.deepEqual(await cluster.ended(), { code: 0, signal: null }, cluster.describe());
  });

  test('all run without an error', async () => {
    const shown = await examples();
    const withNone = [...shown]
      .filter(([, lines]) => lines.length === 0)
      .map(([command]) => command);
    assert.deepEqual(withNone, [], 'every command has an example');
    assert.ok(shown.size > 20, [...shown.keys()].join(', '));
    const typed = new Set<string>();
    const typeAll = async (commands: readonly string[]): Promise<void> => {
      for (const [command, line] of commands.flatMap((one) =>
        [...(fixtures[one] ?? []), ...shown.get(one)].map((line) => [one, line] as const),
      )) {
        // Some examples belong to several commands.
        if (typed.has(line)) continue;
        typed.add(line);
        await type(command, line);
      }
    };
    // These examples need no keys of other examples, so they run in parallel with the rest.
    const apart = ['serve', 'dev', 'completion', 'help'];
    const others = [...shown.keys()].filter(
      (command) => !apart.includes(command) && command !== 'erase',
    );
    // Erasing compacts the store, and other examples name early revisions.
    await Promise.all([typeAll(apart), typeAll([...others, 'erase'])]);
    // Their own tests give these commands a directory in place of the root.
    assert.deepEqual([...withheld].sort(), [
      'member init',
      'member invite',
      'member join',
      'reboot end-trial-boots',
      'reboot join',
      'reboot nginx',
      'reboot run',
    ]);
  });

  /** Runs a line without shell syntax in this process, which is ten times as fast. */
  async function run(command: string, line: string): Promise<void> {
    const words = [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, bare]) => quoted ?? bare);
    const args = words.slice(1).map((word) => word ?? '');
    // The first examples that a user sees rely on the confirmation prompt, which needs a terminal.
    if (command === '' && /^(import|revert)$/.test(args[0])) args.push('--yes');
    const env = { LOCKSTEP_ENDPOINTS: endpoints.join(',') };
    const { exitCode, stdout, stderr } = await lockstep(args, { env });
    // No example starts the learner that `member promote` names.
    if (command === 'member promote') return assert.match(stderr, /unknown member "d"/);
    if (line.startsWith('lockstep member recover') && !line.includes('--yes')) {
      assert.match(String(stdout), /Its log ends at term \d+, index \d+/);
      return assert.deepEqual([exitCode, stderr], [1, '']);
    }
    // No example starts a second agent for the same host.
    if (command === 'reboot confirm') return assert.match(stderr, /no other machine claims to be/);
    // The cluster is younger than the time of this example.
    if (/^lockstep revert .*--at/.test(line)) {
      assert.match(stderr, /^lockstep: no matching keys existed at that time.*\n$/);
      return assert.equal(exitCode, 0);
    }
    // Earlier examples have written keys outside the prefix.
    if (command === 'migrate' && line.includes('--to')) {
      assert.match(stderr, /^lockstep: keys outside the prefix will also lose their history.*\n$/);
      return assert.equal(exitCode, 0);
    }
    // These examples run while authentication is disabled.
    const warning = / (grant|revoke)-/.test(line)
      ? /^lockstep: authentication is not enabled.*\n/
      : '';
    assert.deepEqual([exitCode, stderr.replace(warning, '')], [0, ''], `${command}: ${line}`);
  }

  async function type(command: string, example: string): Promise<void> {
    // Earlier examples may have deleted all keys with these prefixes.
    if (command === 'files') {
      for (const key of ['config/a', 'config/web/a', 'config/common/a']) {
        await http(`${endpoints[0]}`, `/v1/kv/${key}`, { method: 'PUT' });
      }
    }
    // The migration refuses a target that has keys, which earlier examples have written.
    if (command === 'migrate') {
      const env = { LOCKSTEP_ENDPOINTS: endpoints.join(',') };
      await lockstep(['del', 'app/', '--prefix'], { env });
    }
    const shown = example
      .replace('http://127.0.0.1:3333', `http://127.0.0.1:${fleetLockPort}`)
      .replace('127.0.0.1:4379', `127.0.0.1:${etcdPort}`)
      .replaceAll('10.0.0.', '127.0.0.')
      .replaceAll(/chat\.example|etcd-\d:2379/g, () => `127.0.0.1:${unusedPort++}`);
    if (hazardIn(shown) !== undefined) return void withheld.add(command);
    const startedOutput = longRunning.find(([pattern]) => pattern.test(shown))?.[1];
    // Relative paths need the shell's working directory.
    const isPlain = /^lockstep (?!.* import )[\w /',.:-]+$/.test(shown);
    if (startedOutput === undefined && isPlain) return run(command, shown);
    // The default ports may be in use on this machine.
    const port = await freePortRun(10);
    const line = shown
      .replace('127.0.0.1:4001', `127.0.0.1:${port}`)
      .replace(/port 4000$/, `port ${port}`);
    const at =
      line === 'lockstep dev'
        ? `${line} --base-port ${port}`
        : line === 'lockstep reboot serve' || line === 'lockstep exporter'
          ? `${line} --listen 127.0.0.1:${port}`
          : line.replace('--listen 0.0.0.0:3333', `--listen 0.0.0.0:${port}`);
    const listen = line === 'lockstep serve' ? { LOCKSTEP_LISTEN: `127.0.0.1:${port}` } : {};
    // A gateway has no log, and warns of the setting.
    const ofGateway = line.includes('--upstream') ? { LOCKSTEP_WAL_SEGMENT_BYTES: '' } : {};
    const variables = { ...listen, ...ofGateway };
    const child = shell(startedOutput === undefined ? at : `exec ${at}`, variables);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        output += text;
      });
    }
    child.stdin?.end();
    const exit = new Promise<string>((resolve) => {
      child.once('close', (code, signal) => resolve(`${code ?? signal}`));
    });
    const describe = () => `${command}: ${at}\n${output}`;
    if (startedOutput !== undefined) {
      const [first = ''] = endpoints;
      let changes = 0;
      await until(
        `the output matches ${startedOutput}`,
        async () => {
          const watches = /watch|lockstep files/.test(shown) && !/reboot/.test(shown);
          if (watches && !/--rev/.test(shown)) {
            await http(first, '/v1/kv/config/a', { method: 'PUT', body: `seen ${++changes}` });
          }
          return startedOutput.test(output) || child.exitCode !== null;
        },
        { describe },
      );
      child.kill('SIGINT');
    }
    assert.equal(await exit, '0', describe());
    // Ctrl-C may also interrupt the command that a watch runs. An agent warns of this cluster,
    // which has one host.
    const complaint =
      /lockstep: (?!this host runs 3 of the cluster's 3 voters|shutting down|waiting for the command|the command failed .* signal SIGINT)/;
    assert.doesNotMatch(output, complaint, describe());
  }
});
