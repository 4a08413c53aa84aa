import { RequestError } from '@lockstep/client/internal/protocol';

/** An etcd simple token: random letters, then the log index at which it was issued. */
const simpleToken = /^[A-Za-z]{16}\.(\d+)$/;

/**
 * Rejects simple tokens that are newer than the cluster's log. etcd stalls such requests until its
 * log catches up, in case the member is lagging. After a restore from backup, that can take
 * forever.
 */
export class StalledTokenGuard {
  readonly #isStalled: (token: string) => Promise<boolean>;
  /** The members have reached this index in the log. */
  #reachedIndex = 0;
  readonly #checks = new Map<string, Promise<void>>();

  /**
   * @param isStalled sends a request with the token, and resolves with whether the cluster stalls
   * it.
   */
  constructor(isStalled: (token: string) => Promise<boolean>) {
    this.#isStalled = isStalled;
  }

  /**
   * Must be called for each new connection.
   * @param index the index that the member has reached; 0 if it does not tell.
   */
  connected(index: number): void {
    this.#reachedIndex = index;
    this.#checks.clear();
  }

  /**
   * Probes a token that is newer than the known log index. Returns undefined if no probe is needed.
   * @throws RequestError (rejects) `invalid_auth_token` if the cluster stalls on it.
   */
  check(token: string | undefined): Promise<void> | undefined {
    const index = Number(simpleToken.exec(token ?? '')?.[1] ?? 0);
    if (token === undefined || index <= this.#reachedIndex) return undefined;
    const known = this.#checks.get(token);
    if (known !== undefined) return known;
    const check = this.#isStalled(token).then((isStalled) => {
      if (isStalled) throw new RequestError('invalid_auth_token');
      if (this.#checks.get(token) === check)
        this.#reachedIndex = Math.max(this.#reachedIndex, index);
    });
    check.catch(() => {});
    this.#checks.set(token, check);
    return check;
  }
}
