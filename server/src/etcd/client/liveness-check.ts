import type { Cancel, Clock } from '../../io-interfaces.ts';

/**
 * The interval between liveness checks. Silence is measured in checks rather than milliseconds, so
 * that a pause of this process (a busy event loop or a suspended machine) counts as only one check.
 */
const checkEveryMs = 500;
/** A server that has not answered a probe for this many checks is hung or unreachable. */
const checksMin = 6;
const checksMax = 48;
/**
 * A connection that received data in this many check intervals counts as good, and resets the
 * backoff.
 */
const goodChecks = 10;

/**
 * Decides how long a client's connections wait for a silent server. Reconnecting doesn't help if
 * the network or all servers are slow, so the timeout doubles each time all endpoints have timed
 * out.
 */
export class TimeoutBackoff {
  readonly #endpointCount: number;
  /** Connections that timed out since the last good one. */
  #timeouts = 0;

  constructor(endpoints: number) {
    this.#endpointCount = endpoints;
  }

  get checks(): number {
    const rounds = Math.floor(this.#timeouts / this.#endpointCount);
    return Math.min(checksMin * 2 ** rounds, checksMax);
  }

  /** Records that a connection timed out. */
  exhausted(wasGood: boolean): void {
    this.#timeouts = wasGood ? 1 : this.#timeouts + 1;
  }
}

export interface CheckedConnection {
  /** Whether we are waiting on the server, either to accept the connection or on open streams. */
  isUsed(): boolean;
  /** Sends a probe that the server must answer. Returns false if none can be sent yet. */
  ask(): boolean;
  /** Called if the server does not answer. */
  giveUp(): void;
}

/** Detects hung servers and crashed hosts, neither of which close their connections. */
export class LivenessCheck {
  readonly #connection: CheckedConnection;
  readonly #backoff: TimeoutBackoff;
  readonly #checksMax: number;
  readonly #clock: Clock;
  readonly #stopTimer: Cancel;
  #isHeard = false;
  #isProbed = false;
  /** Checks since the probe was sent. */
  #unanswered = 0;
  #heardChecks = 0;

  constructor(connection: CheckedConnection, clock: Clock, backoff: TimeoutBackoff) {
    this.#connection = connection;
    this.#backoff = backoff;
    this.#checksMax = backoff.checks;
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
      this.#isProbed = false;
      this.#unanswered = 0;
    } else if (!this.#isProbed) {
      this.#isProbed = this.#connection.ask();
    } else if (++this.#unanswered === this.#checksMax) {
      // Read pending input before giving up: after this process was paused, timers fire before
      // buffered replies are read.
      this.#clock.defer(() => this.#giveUpIfSilent());
    }
  }

  #giveUpIfSilent(): void {
    if (this.#isHeard) return;
    this.#backoff.exhausted(this.#heardChecks >= goodChecks);
    this.#connection.giveUp();
  }
}
