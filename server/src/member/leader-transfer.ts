import type { ErrorCode } from '@lockstep/client/protocol';

type Done = (error: ErrorCode | undefined) => void;

/** The caller that waits for a leadership transfer; one at a time. */
export class LeaderTransfer {
  #waiting: { target: string; deadlineTick: number; done: Done } | undefined;

  /** Starts to wait. A caller that already waits gets `leader_changed`. */
  begin(target: string, deadlineTick: number, done: Done): void {
    this.end('leader_changed');
    this.#waiting = { target, deadlineTick, done };
  }

  leaderIs(leader: string): void {
    if (this.#waiting?.target === leader) this.end(undefined);
  }

  linkLost(peer: string): void {
    if (this.#waiting?.target === peer) this.end('timeout');
  }

  expire(tick: number): void {
    if (this.#waiting !== undefined && this.#waiting.deadlineTick <= tick) this.end('timeout');
  }

  end(error: ErrorCode | undefined): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.done(error);
  }
}
