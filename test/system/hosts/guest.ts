/** A machine under qemu's software emulation. It keeps its process through a reboot. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import { join } from 'node:path';
import { run } from '../../support/installed-package.ts';
import { Program, temporaryDirectory } from '../../support/processes.ts';
import { shellPort } from './image.ts';
import { addTap, removeTap } from './network.ts';
import { quoted } from './shell.ts';

export interface Boot {
  readonly id: string;
  readonly kernel: string;
}

const commandMsMax = 15 * 60_000;
const answerMsMax = 60_000;

export class Guest {
  readonly name: string;
  readonly address: string;
  readonly #qemu: Program;
  readonly #monitor: string;
  readonly #tap: string;
  #isDestroyed = false;

  /** Switches on a machine with its own copy of the image. The guest number 2 is web-2, at 10.0.1.2. */
  static async start(number: number, image: string): Promise<Guest> {
    const disk = join(temporaryDirectory(), 'disk');
    await run('qemu-img', ['create', '-f', 'qcow2', '-F', 'raw', '-b', image, disk]);
    return new Guest(number, disk, await addTap(number));
  }

  /** Ends the machine at once, and frees its address for a new one. */
  async destroy(): Promise<void> {
    this.#isDestroyed = true;
    this.#qemu.kill('SIGKILL');
    await this.#qemu.ended();
    await removeTap(this.#tap);
  }

  private constructor(number: number, disk: string, tap: string) {
    this.name = `web-${number}`;
    this.address = `10.0.1.${number}`;
    const mac = `52:54:00:00:01:${number.toString(16).padStart(2, '0')}`;
    this.#tap = tap;
    this.#monitor = `${disk}.monitor`;
    const words = [
      ...['-monitor', `unix:${this.#monitor},server,nowait`],
      ...['-accel', 'tcg,tb-size=512', '-m', '768', '-nodefaults', '-display', 'none'],
      ...['-uuid', randomUUID(), '-smbios', `type=1,serial=${this.name}`, '-serial', 'stdio'],
      ...['-drive', `file=${disk},if=virtio,cache=unsafe`],
      ...['-netdev', `tap,id=net,ifname=${tap},script=no,downscript=no`],
      ...['-device', `virtio-net-pci,netdev=net,mac=${mac},romfile=`],
    ];
    this.#qemu = new Program(words, { executable: 'qemu-system-x86_64', outputMax: 1 << 20 });
  }

  /** All boots so far, as the guest has announced them on its console. */
  get boots(): Boot[] {
    const lines = [...this.#qemu.stdout.matchAll(/boot ([\da-f-]{36}) runs (\S+)\.\r?\n/g)];
    return lines.map(([, id = '', kernel = '']) => ({ id, kernel }));
  }

  /** Whether the guest has finished a shutdown, also if it has not yet announced its next boot. */
  get hasRebooted(): boolean {
    return this.boots.length > 1 || this.#qemu.stdout.includes('reboot: Restarting system');
  }

  /** Returns how often the console has shown this text. */
  timesShown(text: string): number {
    return this.#qemu.stdout.split(text).length - 1;
  }

  /** Presses the reset button. What the guest has not written to its disk is lost. */
  reset(): void {
    connect(this.#monitor).end('system_reset\n').resume();
  }

  get hasExited(): boolean {
    return this.#qemu.exit !== undefined && !this.#isDestroyed;
  }

  /** Runs a script as root, and returns both its outputs. @throws Error if the script fails or is interrupted. */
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
    const text = await this.run(journal, answerMsMax).catch(() => this.#qemu.describe());
    return `-- ${this.name}:\n${text}`;
  }
}
