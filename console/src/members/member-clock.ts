/**
 * The wall clock of the member that serves this page. Fleet records contain the time of the members, and the
 * browser's clock may be wrong. Between two responses, the time is extrapolated with a monotonic clock.
 */
export class MemberClock {
  readonly #elapsed: () => number;
  #offset: number | undefined;

  /** @param elapsed returns the time of a monotonic clock in milliseconds. */
  constructor(elapsed: () => number = () => performance.now()) {
    this.#elapsed = elapsed;
  }

  /** Milliseconds since the Unix epoch; undefined before the first response. */
  get now(): number | undefined {
    return this.#offset === undefined ? undefined : Math.round(this.#elapsed() + this.#offset);
  }

  /** Calls a method whose result contains the member's time. @throws the error of the call. */
  async ask<Of extends { readonly timeMs: number }>(call: () => Promise<Of>): Promise<Of> {
    const asked = this.#elapsed();
    const answer = await call();
    // The member read its clock during the call, so the error is at most half of the round-trip time.
    this.#offset = answer.timeMs - (asked + this.#elapsed()) / 2;
    return answer;
  }
}
