import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { type Exit, http, Program, type ProgramOptions, until } from './processes.ts';

export interface ServerPlan extends ProgramOptions {
  readonly name: string;
  /** Where clients connect: host:port, or the path of a Unix socket. */
  readonly address: string;
  readonly args: readonly string[];
  /** By default, whether `/readyz` responds with 200. An error counts as false. */
  readonly isReady?: () => Promise<boolean>;
}

const readyWithinMs = 30_000;

/** A member, a gateway, an etcd or another program that can be killed, paused and started again. */
export class Server {
  readonly name: string;
  readonly address: string;
  readonly #plan: ServerPlan;
  #program: Program | undefined;

  constructor(plan: ServerPlan) {
    this.name = plan.name;
    this.address = plan.address;
    this.#plan = plan;
  }

  /** The current or last process. */
  get program(): Program {
    assert(this.#program !== undefined, `${this.name} was never started`);
    return this.#program;
  }

  get isRunning(): boolean {
    return this.#program !== undefined && this.#program.exit === undefined;
  }

  describe = (): string => this.#program?.describe() ?? `${this.name} was not started`;

  /** @param command the Node program for this start; by default the program of the plan. */
  start(command = this.#plan.command): void {
    assert(!this.isRunning, `${this.name} is already running`);
    this.#program = new Program(this.#plan.args, { ...this.#plan, command });
  }

  /**
   * Resolves when the server serves clients.
   * @throws Error with its output if it exits or times out.
   */
  async ready(): Promise<void> {
    const { isReady = () => respondsOk(this.address, '/readyz') } = this.#plan;
    const options = { describe: this.describe, withinMs: readyWithinMs };
    await until(`${this.name} is ready`, () => !this.isRunning || isReady(), options);
    assert(this.isRunning, `${this.name} ended: ${this.describe()}`);
  }

  /** Starts the server and waits until it is ready. */
  run(command?: string): Promise<void> {
    this.start(command);
    return this.ready();
  }

  /** Stops the process without closing its connections. */
  pause(): void {
    this.program.kill('SIGSTOP');
  }

  resume(): void {
    this.program.kill('SIGCONT');
  }

  /** Sends SIGTERM, like a service manager. */
  stop(): Promise<Exit> {
    this.program.kill('SIGTERM');
    return this.program.ended();
  }

  async kill(): Promise<void> {
    if (!this.isRunning) return;
    this.program.kill('SIGKILL');
    await this.program.ended();
  }
}

export async function respondsOk(address: string, path: string): Promise<boolean> {
  return (await http(address, path, { timeoutMs: 6_000 })).status === 200;
}

/** Returns whether a port of 127.0.0.1 or a Unix socket accepts connections. */
export function isListening(at: { port: number } | { path: string }): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', ...at }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}
