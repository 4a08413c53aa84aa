import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';

/**
 * A host that needs a reboot again after each one. Its hooks append to a file that all hosts share.
 */
export class Host {
  /** The program of the agent at its next start. */
  command: string | undefined;
  readonly #args: readonly string[];
  readonly #deployCommand: string;
  readonly #directory = temporaryDirectory();
  #agent: Program | undefined;
  #boots = 0;
  #isOver = false;
  readonly #running: Promise<void>;

  constructor(
    name: string,
    endpoints: readonly string[],
    steps: string,
    command: string,
    flags: readonly string[],
  ) {
    this.command = command;
    const note = (step: string) => `echo ${step} ${name} >> ${steps}`;
    this.#deployCommand = note('deploy');
    this.#args = [
      ...['reboot', 'agent', '--endpoints', endpoints.join(), ...flags],
      ...['--id', name, '--name', name, '--state-dir', 'state', '--boot-id-file', 'boot-id'],
      ...['--source', `file:${this.#path('needed')}`, '--poll', '500ms'],
      ...['--drain', note('out'), '--undrain', note('in')],
      ...['--reboot-command', `${note('reboot')}; touch went`],
    ];
    this.#running = this.#run();
  }

  describe = (): string => this.#agent?.describe() ?? '';

  needReboot(): void {
    writeFileSync(this.#path('needed'), `kernel ${this.#boots}`);
  }

  /**
   * Restarts the agent without a reboot, with this checkout's program unless `command` is given.
   */
  install(command?: string): void {
    this.command = command;
    writeFileSync(this.#path('restart'), '');
  }

  deploy(): Promise<void> {
    return this.runInSlot(this.#deployCommand, 0);
  }

  /** Retries after exit code 125, which means that nothing ran, as when the host is rebooting. */
  async runInSlot(script: string, exitCode: number): Promise<void> {
    const args = ['reboot', 'run', '--state-dir', this.#path('state'), '--'];
    const { code, stderr } = await until(
      'the deploy runs',
      async () => {
        const program = new Program([...args, 'sh', '-c', script], {
          command: this.command,
        });
        const result = await program.ended(120_000);
        return result.code !== 125 && result;
      },
      { withinMs: 120_000, describe: this.describe },
    );
    assert.equal(code, exitCode, stderr);
  }

  stop(): Promise<void> {
    this.#isOver = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    const has = (name: string) => existsSync(this.#path(name));
    while (!this.#isOver) {
      writeFileSync(this.#path('boot-id'), `boot-${this.#boots}`);
      this.#agent = new Program(this.#args, { command: this.command, directory: this.#directory });
      while (!(this.#isOver || has('went') || has('restart'))) await sleep(20);
      this.#agent.kill('SIGTERM');
      await this.#agent.ended();
      rmSync(this.#path('restart'), { force: true });
      if (!has('went')) continue;
      for (const name of ['went', 'needed']) rmSync(this.#path(name));
      this.#boots++;
      await sleep(500);
    }
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
