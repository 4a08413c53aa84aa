import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

/** Replicas of the service append to one file, so that it has the order of their writes. */
export class Service {
  readonly #args: readonly string[];
  readonly #folder = temporaryDirectory();
  readonly #output = join(this.#folder, 'output');
  readonly #errors = join(this.#folder, 'errors');

  /** @param args the arguments for Node. */
  constructor(...args: string[]) {
    this.#args = args;
  }

  lines(): string[] {
    return readFileSync(this.#output, 'utf8').split('\n').slice(0, -1);
  }

  errors(): string {
    return readFileSync(this.#errors, 'utf8');
  }

  find(pattern: RegExp, after = 0): Promise<RegExpExecArray> {
    return until(
      `${pattern}`,
      () =>
        this.lines()
          .slice(after)
          .map((line) => pattern.exec(line))
          .find((match) => match !== null),
      { describe: () => readFileSync(this.#output, 'utf8') + this.errors() },
    );
  }

  start(t: TestContext, endpoints: readonly string[], name: string): ChildProcess {
    const variables = { LOCKSTEP_ENDPOINTS: endpoints.join(), PORT: '0', EVERY_MS: '1000' };
    const env = { ...process.env, ...variables, REPLICA: name };
    const files = [openSync(this.#output, 'a'), openSync(this.#errors, 'a')];
    const child = spawn(process.execPath, this.#args, { env, stdio: ['ignore', ...files] });
    t.after(() => child.kill('SIGKILL'));
    return child;
  }

  async address(name: string): Promise<string> {
    const [, address = ''] = await this.find(new RegExp(`^${name}: http://(.*)/$`));
    return address;
  }
}

export async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  child.kill(signal);
  assert.deepEqual(await once(child, 'exit'), [null, signal]);
}
