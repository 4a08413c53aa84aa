/**
 * A host for `init` and `join`: its files are in a folder, and its services are child processes.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { PassThrough } from 'node:stream';
import { init as memberInit } from '../../../cli/src/cluster/setup/init.ts';
import { invite } from '../../../cli/src/cluster/setup/invite.ts';
import { join as memberJoin } from '../../../cli/src/cluster/setup/join.ts';
import { type Answer, type Context, processIo } from '../../../cli/src/framework/index.ts';
import { splitWords, variablesIn } from '../../../cli/src/host-files/env-file.ts';
import { type Paths, pathsBelow } from '../../../cli/src/host-files/paths.ts';
import { buildProgram } from '../../../cli/src/program.ts';
import { type InitOptions, init } from '../../../cli/src/reboots/setup/init.ts';
import { join } from '../../../cli/src/reboots/setup/join.ts';
import { agentUnit, type Machine, memberUnit } from '../../../cli/src/setup/systemd-host.ts';
import { write } from '../../support/processes/installed-package.ts';
import { Program, type TestLike, temporaryDirectory } from '../../support/processes/processes.ts';

/** Node complains if it garbage-collects the open file of a command that never resumes. */
const interrupted: unknown[] = [];

export class SetupHost implements Machine {
  readonly root: string;
  readonly paths: Paths;
  readonly hasSystemd = true;
  isRoot = true;
  readonly services = new Map<string, Program>();
  readonly enabled = new Set<string>();
  backupsStarted = 0;
  /** Further environment variables of the member's service. */
  readonly memberVariables: Record<string, string> = {};
  /** Options that keep the agent away from the machine of the test. */
  readonly pretence: string[];
  #interruption: { readonly step: string; readonly reached: () => void } | undefined;

  constructor(t: TestLike, name: string, root = temporaryDirectory()) {
    this.root = root;
    this.paths = pathsBelow(root);
    mkdirSync(this.paths.settings, { recursive: true });
    write(this.root, { 'boot-id': 'boot-1' });
    this.pretence = [
      ...[
        '--id',
        name,
        '--name',
        name,
        '--root',
        this.root,
        '--boot-id-file',
        this.path('boot-id'),
      ],
      ...[
        '--source',
        `file:${this.path('needed')}`,
        '--reboot-command',
        `touch '${this.path('went')}'`,
      ],
    ];
    t.after(async () => {
      for (const unit of [...this.services.keys()]) await this.stop(unit);
    });
  }

  path(name: string): string {
    return joinPath(this.root, name);
  }

  async init(options: InitOptions, env: Record<string, string> = {}) {
    const answer = await init(contextWith(env), options, this);
    return { ...answer, token: (answer.json as { token: string }).token };
  }

  join(token: string, options: readonly string[] = [], input = ''): Promise<Answer> {
    return join(contextWith({}, input), { token, options }, this);
  }

  memberInit(address: string | undefined, restore?: string, tlsSan?: string[]): Promise<Answer> {
    return memberInit(contextWith({}), { address, restore, tlsSan }, this);
  }

  async invite(address: string, env: Record<string, string> = {}, tlsSan?: string[]) {
    const answer = await invite(contextWith(env), { address, tlsSan }, this);
    return { ...answer, invitation: String(answer.text) };
  }

  memberJoin(invitation: string): Promise<Answer> {
    return memberJoin(contextWith({}, invitation), '-', this);
  }

  /**
   * Runs a command until it calls this program or systemctl subcommand. As after Ctrl-C, it never
   * resumes or cleans up.
   */
  interrupt(step: string, command: () => Promise<unknown>): Promise<void> {
    return new Promise((reached, reject) => {
      this.#interruption = { step, reached };
      command().then(() => reject(new Error(`the command has not come to ${step}`)), reject);
    });
  }

  async run(program: string, command = '', ...words: string[]): Promise<string> {
    if (this.#interruption !== undefined && [program, command].includes(this.#interruption.step)) {
      this.#interruption.reached();
      this.#interruption = undefined;
      return new Promise((resume) => interrupted.push(resume));
    }
    const unit = words.at(-1) ?? '';
    const service = this.services.get(unit);
    if (program === 'journalctl') return this.services.get(words[0] ?? '')?.stderr ?? '';
    if (program !== 'systemctl') return '';
    if (command === 'is-active' && (service === undefined || service.exit))
      throw new Error('inactive');
    if (command === 'is-enabled' && !this.enabled.has(unit)) throw new Error('disabled');
    if (words.includes('--property=ActiveState')) return service ? 'activating' : 'inactive';
    if (command === 'show') return service?.exit === undefined ? 'success' : 'exit-code';
    if (command === 'enable') this.enabled.add(unit);
    if (command === 'disable') this.enabled.delete(unit);
    if (['restart', 'disable', 'stop'].includes(command)) await this.stop(unit);
    const starts =
      (command === 'start' || (command === 'enable' && words.includes('--now'))) &&
      (service === undefined || service.exit);
    if (command === 'restart' || starts) await this.#start(unit);
    return '';
  }

  async stop(unit: string): Promise<void> {
    const service = this.services.get(unit);
    this.services.delete(unit);
    service?.kill('SIGTERM');
    await service?.ended();
  }

  /** Restarts the member's service, and returns its output once it has exited. */
  async failedRestart(): Promise<string> {
    await this.run('systemctl', 'restart', memberUnit);
    const service = this.services.get(memberUnit) ?? assert.fail('no service');
    await service.said(/ready to serve|lockstep: /);
    assert.doesNotMatch(service.stdout, /ready to serve/);
    await service.ended();
    return service.stderr;
  }

  async #start(unit: string): Promise<void> {
    const { agent, agentState, member, dropIn } = this.paths;
    if (unit.endsWith('.timer')) return;
    if (unit === 'lockstep-backup.service') return void this.backupsStarted++;
    if (unit !== agentUnit) {
      const text = existsSync(dropIn) ? readFileSync(dropIn, 'utf8') : '';
      const variables = {
        LOCKSTEP_WAL_SEGMENT_BYTES: '1048576',
        ...this.memberVariables,
        ...variablesIn(text.replace('Environment=', '')),
      };
      this.services.set(unit, new Program(['serve', '--config', member], { variables }));
      return;
    }
    const variables = variablesIn(readFileSync(agent, 'utf8'));
    const options = splitWords(variables.LOCKSTEP_REBOOT_OPTIONS ?? '');
    const started = new Program(['reboot', 'agent', '--state-dir', agentState, ...options], {
      variables,
    });
    this.services.set(unit, started);
    // The agent may print a warning before it starts.
    await started.said(/started on|lockstep: (?!--drain is set)/);
    if (!started.stdout.includes('started on')) {
      await started.ended();
      throw new Error('the job has failed');
    }
  }
}

export function filesOf({ paths }: SetupHost): Record<string, string> {
  const names = readdirSync(paths.settings);
  return Object.fromEntries(
    names.map((name) => [name, readFileSync(`${paths.settings}/${name}`, 'utf8')]),
  );
}

export async function assertRefused(
  host: SetupHost,
  attempt: () => Promise<unknown>,
  message: RegExp,
) {
  const state = () => [filesOf(host), [...host.enabled], [...host.services.keys()]];
  const before = state();
  await assert.rejects(attempt, message);
  assert.deepEqual(state(), before);
}

function contextWith(env: Record<string, string>, input = ''): Context {
  const [stdin, stdout, stderr] = [
    new PassThrough().end(input),
    new PassThrough(),
    new PassThrough(),
  ];
  return buildProgram({ ...processIo, env, stdin, stdout, stderr }).context();
}
