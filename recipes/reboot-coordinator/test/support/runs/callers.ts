import {
  isFinal,
  type LocalRuns,
  mayReplace,
  type RunReply,
} from '../../../src/agent/runs/local-runs.ts';

export interface Command {
  readonly ms?: number;
  /** Called when the command starts. */
  readonly does?: () => void;
  readonly error?: string | undefined;
}

/** One `lockstep reboot run` process. */
export class Caller {
  stage: 'waiting' | 'started' | 'exited' = 'waiting';
  reply: RunReply | undefined;
  error: string | undefined;
  isAbandoned = false;
  readonly label = './deploy.sh (ann)';
  readonly id: string;
  readonly command: Command;
  readonly submittedAt: number;
  startedAt: number | undefined;
  exitedAt: number | undefined;
  readonly #clock;

  constructor(id: string, command: Command, clock) {
    this.id = id;
    this.command = command;
    this.#clock = clock;
    this.submittedAt = clock.now();
  }

  get isOver(): boolean {
    return (
      (this.reply !== undefined && isFinal(this.reply)) ||
      (this.isAbandoned && this.stage === 'waiting')
    );
  }

  exit(): void {
    if (this.stage !== 'started') return;
    this.stage = 'exited';
    this.exitedAt = this.#clock.now();
    this.error = this.isAbandoned ? 'its caller was killed' : this.command.error;
  }
}

/** The callers on one simulated machine. */
export class Callers implements LocalRuns {
  readonly #all: Caller[] = [];
  readonly #clock;
  #onChange = (): void => {};

  constructor(clock) {
    this.#clock = clock;
  }

  get isRunning(): boolean {
    return this.#all.some(({ stage }) => stage === 'started');
  }

  start(command: Command = {}): Caller {
    const caller = new Caller(`run ${this.#all.length + 1}`, command, this.#clock);
    this.#all.push(caller);
    this.#onChange();
    return caller;
  }

  /** The machine goes down. */
  killAll(): void {
    for (const caller of this.#all.filter(({ isOver }) => !isOver)) {
      caller.isAbandoned = true;
      caller.exit();
    }
  }

  async open(onChange: () => void): Promise<void> {
    this.#onChange = onChange;
  }

  async list() {
    const now = this.#clock.now();
    return this.#all
      .filter(({ isOver }) => !isOver)
      .map((caller) => ({
        ...caller,
        submittedMsAgo: now - caller.submittedAt,
        exitedMsAgo: caller.isAbandoned ? undefined : now - (caller.exitedAt ?? now),
      }));
  }

  async reply(id: string, reply: RunReply): Promise<void> {
    const caller = this.#all.find((one) => one.id === id);
    if (caller === undefined || caller.isOver || !mayReplace(caller.reply, reply)) return;
    caller.reply = reply;
    if (reply.kind !== 'start') return;
    if (caller.stage !== 'waiting') throw new Error(`${id} was started twice`);
    caller.stage = 'started';
    caller.startedAt = this.#clock.now();
    caller.command.does?.();
    this.#clock.after(caller.command.ms ?? 10_000, () => {
      caller.exit();
      this.#onChange();
    });
  }
}
