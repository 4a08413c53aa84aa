/** A host for `init` and `join`: its files are in a folder, and its services are child processes. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { PassThrough } from 'node:stream';
import { buildProgram } from '../../../cli/src/program.ts';
import { type InitOptions, init } from '../../../cli/src/reboots/set-up/init.ts';
import { join } from '../../../cli/src/reboots/set-up/join.ts';
import { agentUnit, type Machine } from '../../../cli/src/set-up/machine.ts';
import { pathsBelow } from '../../../cli/src/set-up/paths.ts';
import { splitWords, variablesIn } from '../../../cli/src/set-up/settings-file.ts';
import { type Answer, type Context, processIo } from '../../../cli/src/shell/index.ts';
import { write } from '../../support/installed-package.ts';
import { Program, type TestLike, temporaryDirectory } from '../../support/processes.ts';

export class SetUpHost implements Machine {
  readonly root = temporaryDirectory();
  readonly paths = pathsBelow(this.root);
  readonly hasSystemd = true;
  isRoot = true;
  readonly services = new Map<string, Program>();
  readonly enabled = new Set<string>();
  /** Options that keep the agent away from the machine of the test. */
  readonly pretence: string[];

  constructor(t: TestLike, name: string) {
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

  async run(program: string, verb = '', ...words: string[]): Promise<string> {
    const unit = words.at(-1) ?? '';
    const service = this.services.get(unit);
    if (program === 'journalctl') return this.services.get(words[0] ?? '')?.stderr ?? '';
    if (program !== 'systemctl') return '';
    if (verb === 'is-active' && (service === undefined || service.exit))
      throw new Error('inactive');
    if (verb === 'show') return service?.exit === undefined ? 'success' : 'exit-code';
    if (verb === 'enable') this.enabled.add(unit);
    if (verb === 'disable') this.enabled.delete(unit);
    if (verb === 'restart' || verb === 'disable') await this.stop(unit);
    const starts = verb === 'enable' && words.includes('--now') && service === undefined;
    if (verb === 'restart' || starts) await this.#start(unit);
    return '';
  }

  async stop(unit: string): Promise<void> {
    const service = this.services.get(unit);
    this.services.delete(unit);
    service?.kill('SIGTERM');
    await service?.ended();
  }

  async #start(unit: string): Promise<void> {
    const { agent, agentState, member, dropIn } = this.paths;
    if (unit !== agentUnit) {
      const variables = variablesIn(readFileSync(dropIn, 'utf8').replace('Environment=', ''));
      this.services.set(unit, new Program(['serve', '--config', member], { variables }));
      return;
    }
    const variables = variablesIn(readFileSync(agent, 'utf8'));
    const options = splitWords(variables.LOCKSTEP_REBOOT_OPTIONS ?? '');
    const started = new Program(['reboot', 'agent', '--state-dir', agentState, ...options], {
      variables,
    });
    this.services.set(unit, started);
    await started.said(/runs for|lockstep: /);
    if (!started.stdout.includes('runs for')) {
      await started.ended();
      throw new Error('the job has failed');
    }
  }
}

function contextWith(env: Record<string, string>, input = ''): Context {
  const [stdin, stdout, stderr] = [
    new PassThrough().end(input),
    new PassThrough(),
    new PassThrough(),
  ];
  return buildProgram({ ...processIo, env, stdin, stdout, stderr }).context();
}
