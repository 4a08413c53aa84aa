import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePortRun } from '../../support/network/ports.ts';
import { lockstepScript } from '../../support/processes/built-command.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

export type Variables = Readonly<Record<string, string>>;

/** Addresses of the manual at which a member, a gateway, an etcd or a statistics page listens. */
const addresses = /\b(127\.0\.0\.1|localhost|10\.0\.0\.\d|etcd-\d):(2379|2380|2479|3333|8404)\b/g;
const portsMax = 16;

/**
 * Types the commands of the manual, in a folder of its own. Only addresses and absolute paths are
 * replaced: each address gets a free port of 127.0.0.1, and each path is moved into the folder.
 */
export class Shell {
  readonly folder: string;
  readonly #t: TestContext;
  readonly #ports = new Map<string, number>();
  readonly #firstPort: number;
  #variables: Variables;

  static async open(t: TestContext): Promise<Shell> {
    return new Shell(t, await freePortRun(portsMax));
  }

  private constructor(t: TestContext, firstPort: number) {
    this.#t = t;
    this.#firstPort = firstPort;
    const home = temporaryDirectory();
    this.folder = join(home, 'work');
    const programs = join(home, 'bin');
    for (const folder of [this.folder, programs]) mkdirSync(folder);
    // Without it, curl succeeds if the member responds with an error.
    writeFileSync(join(this.folder, '.curlrc'), 'fail\nsilent\nshow-error\n');
    const script = `#!/bin/sh\n${lockstepScript()}\n`;
    writeFileSync(join(programs, 'lockstep'), script, { mode: 0o755 });
    this.#variables = {
      PATH: `${programs}:${process.env.PATH ?? ''}`,
      HOME: this.folder,
      LOCKSTEP_ENDPOINTS: this.translate('127.0.0.1:2379'),
      LOCKSTEP_WAL_SEGMENT_BYTES: '1048576',
    };
  }

  /** Returns the text with the addresses and paths of this shell. */
  translate(text: string): string {
    return text
      .replaceAll(addresses, (_, host, port) => `127.0.0.1:${this.#portOf(host, Number(port))}`)
      .replaceAll(/(?<=--hosts )10\.0\.0\.\d/g, '127.0.0.1')
      .replaceAll(/(\/usr\/)?bin\/lockstep\b/g, 'lockstep')
      .replaceAll(/(?<= )\/(etc|srv|opt|var)\//g, `${this.folder}/$1/`);
  }

  /** A peer port stays the one after its client port. */
  #portOf(host: string, port: number): number {
    if (port === 2380) return this.#portOf(host, 2379) + 1;
    const address = `${host === 'localhost' ? '127.0.0.1' : host}:${port}`;
    const own = this.#ports.get(address) ?? this.#firstPort + 2 * this.#ports.size;
    this.#ports.set(address, own);
    assert.ok(own < this.#firstPort + portsMax, `no port is left for ${address}`);
    return own;
  }

  /** Sets variables for all later commands. */
  export(variables: Variables): void {
    this.#variables = { ...this.#variables, ...variables };
  }

  /** Returns the output of commands. Fails with the first command that fails. */
  async run(code: string, variables: Variables = {}): Promise<string> {
    const running = this.#spawn(code, variables);
    assert.equal(await running.exit, '0', running.describe());
    return running.output();
  }

  /** Starts a command that runs until it is stopped, at the latest when the test ends. */
  start(command: string, variables: Variables = {}): Running {
    return this.#spawn(`exec ${command.trim()}`, variables);
  }

  /**
   * Starts `lockstep serve`, and waits until it answers. It does not use the default port, which
   * may be in use.
   */
  async serve(command = 'lockstep serve', variables: Variables = {}): Promise<Running> {
    const listen = /--listen |--config/.test(command) ? '' : this.translate('127.0.0.1:2379');
    const running = this.start(command, { LOCKSTEP_LISTEN: listen, ...variables });
    await running.said(/is serving clients on/);
    return running;
  }

  /**
   * Starts a new one-member cluster, and waits until it has left cluster version 1. Until its first
   * tick, it records no timestamps and rejects newer commands.
   */
  async serveNewCluster(command?: string): Promise<void> {
    const running = await this.serve(command);
    await running.said(/the cluster version is \d/);
  }

  #spawn(code: string, variables: Variables): Running {
    const typed = harmless(this.translate(code));
    const env = { ...this.#variables };
    for (const [name, value] of Object.entries(variables)) env[name] = this.translate(value);
    const running = new Running(typed, this.folder, env);
    this.#t.after(() => running.stop('SIGKILL'));
    return running;
  }
}

export class Running {
  /** The exit code or the signal. */
  readonly exit: Promise<string>;
  readonly #typed: string;
  readonly #child: ReturnType<typeof spawn>;
  #output = '';
  #hasEnded = false;

  constructor(typed: string, cwd: string, env: Variables) {
    this.#typed = typed;
    this.#child = spawn('sh', ['-ec', typed], { cwd, env, stdio: 'pipe' });
    this.#child.stdin?.end();
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding('utf8').on('data', (part: string) => {
        this.#output += part;
      });
    }
    this.exit = new Promise((resolve) => {
      this.#child.once('close', (status, signal) => {
        this.#hasEnded = true;
        resolve(`${status ?? signal}`);
      });
    });
  }

  output = (): string => this.#output;
  describe = (): string => `${this.#typed}\n-- output:\n${this.#output}`;

  /**
   * Waits for the output.
   * @param cause runs before each look, for commands that wait for a change.
   */
  async said(pattern: RegExp, cause?: () => Promise<unknown>): Promise<void> {
    const isOver = async (): Promise<boolean> => {
      await cause?.();
      return pattern.test(this.#output) || this.#hasEnded;
    };
    await until(`the output matches ${pattern}`, isOver, this);
    assert.match(this.#output, pattern, this.describe());
  }

  stop(signal: NodeJS.Signals = 'SIGINT'): Promise<string> {
    this.#child.kill(signal);
    return this.exit;
  }
}
