/** A host with a real agent, which "reboots" when its agent writes a file. */

import { chmodSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { write } from '../../support/processes/installed-package.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { Program, type TestLike, temporaryDirectory } from '../../support/processes/processes.ts';
import { codeOf } from '../manual/blocks.ts';

export interface Application {
  start(): Promise<unknown>;
  /** Ends it as a power failure would. */
  kill(): Promise<unknown>;
}

export interface HostPlan {
  readonly name: string;
  readonly endpoints: readonly string[];
  /** The section of the manual with the options of the agent. */
  readonly section: string;
  /** The names of the scripts of that section, in their order. */
  readonly scripts: readonly string[];
  /** Replaces the blocks of that section. */
  readonly blocks?: readonly string[] | undefined;
  /** Replaces the addresses of the manual. */
  readonly adapt: (text: string) => string;
  readonly application: Application;
}

export class FakeHost {
  readonly name: string;
  readonly #plan: HostPlan;
  readonly #directory = temporaryDirectory();
  readonly #options: readonly string[];
  #agent: Program | undefined;
  #isOver = false;
  /** The times of its reboots. */
  readonly reboots: number[] = [];

  constructor(t: TestLike, plan: HostPlan) {
    this.name = plan.name;
    this.#plan = plan;
    const blocks = (plan.blocks ?? codeOf(plan.section, 'text')).map((code) =>
      plan.adapt(code).replaceAll('/etc/lockstep', this.#directory),
    );
    const scripts = blocks.filter((code) => code.startsWith('#!'));
    const files = Object.fromEntries(
      plan.scripts.map((name, at) => [name, harmless(scripts[at] ?? '')]),
    );
    files['bin/hostname'] = `#!/bin/sh\necho ${plan.name}`;
    write(this.#directory, files);
    for (const name of Object.keys(files)) chmodSync(this.#path(name), 0o755);
    const [, options = ''] = /LOCKSTEP_REBOOT_OPTIONS=(.*)/.exec(blocks.join('\n')) ?? [];
    harmless(`lockstep reboot agent ${options} --reboot-command true`);
    this.#options = options.split(' ');
    const running = this.#rebootWhenAsked();
    t.after(async () => {
      this.#isOver = true;
      await running;
      await this.kill();
    });
  }

  describe = (): string => this.#agent?.describe() ?? '';

  needReboot(): void {
    write(this.#directory, { needed: 'a new kernel' });
  }

  startAgent(): void {
    write(this.#directory, { 'boot-id': `boot-${this.reboots.length}` });
    const own = ['--id', this.name, '--name', this.name, '--state-dir', 'state', '--poll', '1s'];
    const pretence = ['--boot-id-file', 'boot-id', '--reboot-command', 'touch went'];
    const source = ['--source', `file:${this.#path('needed')}`];
    this.#agent = new Program(
      ['reboot', 'agent', ...this.#options, ...own, ...pretence, ...source],
      {
        directory: this.#directory,
        variables: {
          LOCKSTEP_ENDPOINTS: this.#plan.endpoints.join(','),
          PATH: `${this.#path('bin')}:${process.env.PATH}`,
        },
      },
    );
  }

  /** Stops only the agent, as a service manager does. */
  async stopAgent(): Promise<void> {
    this.#agent?.kill('SIGTERM');
    await this.#agent?.ended();
  }

  async kill(): Promise<void> {
    this.#agent?.kill('SIGKILL');
    await Promise.all([this.#agent?.ended(), this.#plan.application.kill()]);
  }

  async #rebootWhenAsked(): Promise<void> {
    for (; !this.#isOver; await sleep(20)) {
      if (!existsSync(this.#path('went'))) continue;
      this.reboots.push(Date.now());
      this.#agent?.kill('SIGTERM');
      await Promise.all([this.#plan.application.kill(), this.#agent?.ended()]);
      for (const name of ['went', 'needed']) rmSync(this.#path(name), { force: true });
      await sleep(1_000);
      await this.#plan.application.start();
      this.startAgent();
    }
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
