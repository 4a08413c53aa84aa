import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import type { Pace } from './demo-settings.ts';
import type { BootSettings, Ports, Report } from './machine-messages.ts';

export interface MachineEvents {
  up(ports: Ports): void;
  down(): void;
}

export interface MachineOptions {
  readonly name: string;
  readonly group: string;
  readonly endpoints: readonly string[];
  readonly pace: Pace;
  readonly events: MachineEvents;
  /** Returns whether the version works on this machine. Called at each boot. */
  readonly works: (version: string) => boolean;
}

export interface Boot {
  readonly id: string;
  readonly pid: number;
  readonly version: string;
  readonly isBroken: boolean;
}

const program = fileURLToPath(new URL('host.js', import.meta.url));
/** The simulated time between the reboot command and the end of the process. */
const shutDownMs = 200;
const endMsMax = 3_000;

/** Simulates a machine: runs the process of a host, and restarts the process after each exit. */
export class Machine {
  readonly name: string;
  readonly group: string;
  readonly boots: Boot[] = [];
  readonly #options: MachineOptions;
  #child: ChildProcess | undefined;
  #pause: NodeJS.Timeout | undefined;
  #installed: string;
  #isOff = false;

  constructor(options: MachineOptions, version: string) {
    this.#options = options;
    this.name = options.name;
    this.group = options.group;
    this.#installed = version;
  }

  get boot(): Boot | undefined {
    return this.boots.at(-1);
  }

  /** Boots the installed version, with a new boot id. */
  start(): void {
    const { name, group, endpoints, pace, events, works } = this.#options;
    const version = this.#installed;
    const id = randomUUID().slice(0, 8);
    const settings: BootSettings = {
      name,
      group,
      endpoints,
      pace,
      version,
      bootId: id,
      isBroken: !works(version),
    };
    const child = fork(program, [JSON.stringify(settings)], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      // A separate process group, so that Ctrl-C is sent only to the demo, which then stops the
      // hosts.
      detached: true,
    });
    this.#child = child;
    this.boots.push({ id, pid: child.pid ?? 0, version, isBroken: settings.isBroken });
    child.on('message', (report: Report) => this.#onMessage(child, report));
    child.once('exit', () => {
      this.#child = undefined;
      events.down();
      if (!this.#isOff) this.#pause = setTimeout(() => this.start(), pace.offMs);
    });
  }

  /** Boots the last version that worked, as an operator would from the boot menu. */
  rollBack(): void {
    this.#installed = this.boots.findLast(({ isBroken }) => !isBroken)?.version ?? this.#installed;
    this.#child?.kill('SIGKILL');
  }

  async stop(): Promise<void> {
    this.#isOff = true;
    clearTimeout(this.#pause);
    const child = this.#child;
    if (child === undefined) return;
    const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    const late = this.#end(child);
    await ended;
    clearTimeout(late);
  }

  #onMessage(child: ChildProcess, report: Report): void {
    const { events } = this.#options;
    switch (report.kind) {
      case 'serving':
        return events.up(report);
      case 'reboot': {
        this.#installed = report.version;
        this.#pause = setTimeout(() => {
          const late = this.#end(child);
          child.once('exit', () => clearTimeout(late));
        }, shutDownMs);
      }
    }
  }

  #end(child: ChildProcess): NodeJS.Timeout {
    child.kill('SIGTERM');
    return setTimeout(() => child.kill('SIGKILL'), endMsMax);
  }
}
