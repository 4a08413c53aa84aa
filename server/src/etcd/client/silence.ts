import type { Cancel, Clock } from '../../ports.ts';

/**
 * Silence is counted in checks instead of milliseconds, so that a time in which this process did not run counts once: its
 * event loop was busy, or the computer was suspended.
 */
const checkEveryMs = 500;
/** A server that has not answered a question for this many checks hangs or cannot be reached. */
const checksMin = 6;
const checksMax = 48;
/** A connection whose server was heard in this many checks was good. */
const goodChecks = 10;

/**
 * Decides how long the connections of a client wait for a silent server. If the network or all servers are slow, a new
 * connection is no better than the last one, so the time doubles whenever all endpoints were silent in turn.
 */
export class Patience {
  readonly #endpoints: number;
  /** Connections that ended in silence since the last good one. */
  #silences = 0;

  constructor(endpoints: number) {
    this.#endpoints = endpoints;
  }

  get checks(): number {
    const rounds = Math.floor(this.#silences / this.#endpoints);
    return Math.min(checksMin * 2 ** rounds, checksMax);
  }

  /** A connection ended in silence. */
  exhausted(wasGood: boolean): void {
    this.#silences = wasGood ? 1 : this.#silences + 1;
  }
}

export interface CheckedConnection {
  /** Whether the server has something to answer: it must accept the connection, or streams are open. */
  isUsed(): boolean;
  /** Sends something that the server must answer. Returns false if that is not possible now. */
  ask(): boolean;
  /** Called if the server does not answer. */
  giveUp(): void;
}

/** Finds servers that hang and hosts that crashed, which do not close their connections. */
export class SilenceCheck {
  readonly #connection: CheckedConnection;
  readonly #patience: Patience;
  readonly #checksMax: number;
  readonly #clock: Clock;
  readonly #stopTimer: Cancel;
  #isHeard = false;
  #isAsked = false;
  /** Checks since the question. */
  #unanswered = 0;
  #heardChecks = 0;

  constructor(connection: CheckedConnection, clock: Clock, patience: Patience) {
    this.#connection = connection;
    this.#patience = patience;
    this.#checksMax = patience.checks;
    this.#clock = clock;
    this.#stopTimer = clock.every(checkEveryMs, () => this.#check());
  }

  /** Must be called when the server has sent something. */
  heard(): void {
    this.#isHeard = true;
  }

  stop(): void {
    this.#stopTimer();
  }

  #check(): void {
    if (this.#isHeard) this.#heardChecks++;
    if (this.#isHeard || !this.#connection.isUsed()) {
      this.#isHeard = false;
      this.#isAsked = false;
      this.#unanswered = 0;
    } else if (!this.#isAsked) {
      this.#isAsked = this.#connection.ask();
    } else if (++this.#unanswered === this.#checksMax) {
      // After a pause of this process, timers run before the answers that have arrived meanwhile are read.
      this.#clock.defer(() => this.#decide());
    }
  }

  #decide(): void {
    if (this.#isHeard) return;
    this.#patience.exhausted(this.#heardChecks >= goodChecks);
    this.#connection.giveUp();
  }
}
