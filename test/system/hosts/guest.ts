/**
 * A container or virtual machine, controlled through its console and a root shell on a TCP port.
 */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { Program } from '../../support/processes/processes.ts';
import { shellPort } from './guest-system.ts';
import { guestAddress, removePort } from './network.ts';
import { quoted } from './shell.ts';

export interface Boot {
  readonly id: string;
  /** See `Versions`. */
  readonly version: string;
}

/** What Linux prints at the end of a reboot's shutdown. */
export const restartMessage = 'reboot: Restarting system';

const commandMsMax = 15 * 60_000;
const answerMsMax = 60_000;

export function guestName(number: number): string {
  return `web-${number}`;
}

export class Guest {
  readonly name: string;
  readonly address: string;
  readonly #number: number;
  readonly #machine: Program;
  #isDestroyed = false;

  /** @param command runs the machine through all of its reboots, and prints its console. */
  constructor(number: number, [executable, ...args]: readonly [string, ...string[]]) {
    this.name = guestName(number);
    this.address = guestAddress(number);
    this.#number = number;
    this.#machine = new Program(args, { executable, outputMax: 1 << 20 });
  }

  /** Cuts the power, and frees the address for a new machine. */
  async destroy(): Promise<void> {
    this.#isDestroyed = true;
    this.#machine.kill('SIGKILL');
    await this.#machine.ended();
    await removePort(this.#number);
  }

  /** All boots so far, as the guest has announced them on its console. */
  get boots(): Boot[] {
    const lines = [...this.#machine.stdout.matchAll(/boot ([\da-f-]{36}) runs (\S+)\.\r*\n/g)];
    return lines.map(([, id = '', version = '']) => ({ id, version }));
  }

  /** Whether the guest has finished a shutdown, also if it has not yet announced its next boot. */
  get hasRebooted(): boolean {
    return this.boots.length > 1 || this.#machine.stdout.includes(restartMessage);
  }

  /** Returns how often the console has shown this text. */
  timesShown(text: string): number {
    return this.#machine.stdout.split(text).length - 1;
  }

  get hasExited(): boolean {
    return this.#machine.exit !== undefined && !this.#isDestroyed;
  }

  /**
   * Runs a script as root, and returns both its outputs.
   * @throws Error if the script fails or is interrupted.
   */
  async run(script: string, withinMs = commandMsMax): Promise<string> {
    const signal = AbortSignal.timeout(withinMs);
    const socket = connect({ host: this.address, port: shellPort, signal });
    socket.write(`(set -e\n${script}\n) </dev/null\necho "exit code $?"; exit\n`);
    const text = Buffer.concat(await socket.toArray()).toString();
    const [, output] = /^(.*)exit code 0\n$/s.exec(text) ?? [];
    assert.ok(output !== undefined, `${this.name} has failed to run: ${script}\n${text}`);
    return output.trim();
  }

  /** Runs a command as a service, as a configuration manager does. A shutdown ends the command. */
  runAsService(command: string): Promise<string> {
    return this.run(`systemd-run --quiet --wait ${command}`);
  }

  async write(path: string, text: string, mode = '644'): Promise<void> {
    await this.run(`printf %s ${quoted(text)} >${path}; chmod ${mode} ${path}`);
  }

  answers(): Promise<boolean> {
    return this.run('true', answerMsMax).then(
      () => true,
      () => false,
    );
  }

  /** Returns the end of the journal, or the end of the console if the guest does not answer. */
  async describe(): Promise<string> {
    const journal = 'journalctl --no-pager --no-hostname --lines 200 _TRANSPORT=stdout + _PID=1';
    const text = await this.run(journal, answerMsMax).catch(() => this.#machine.describe());
    return `-- ${this.name}:\n${text}`;
  }
}
