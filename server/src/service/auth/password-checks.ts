import { limits, RequestError } from '@lockstep/client/internal/protocol';
import type { Credentials } from '../../io-interfaces.ts';
import type { AuthUser } from '../../store.ts';
import { SharedCalls } from './shared-calls.ts';

/** How many results are cached per outcome, to avoid running bcrypt for every request. */
const cachedMax = 1_000;
/** Unknown users share one queue, so that many of them cannot delay other users. */
const unknownUsers = '';
/** Compared for unknown users, so that the response time does not reveal whether a user exists. */
const dummyHash = '$2b$10$hJLTR4XZCscpqvcJqPr7H.cZ6488cUa0RQR2QgREX8EXYbAJLGM6a';

/** Checks passwords with bcrypt, and remembers the results. */
export class PasswordChecks {
  readonly #credentials: Credentials;
  readonly #queue = new PasswordQueue();
  readonly #pending = new SharedCalls<boolean>();
  readonly #correct = new HashCache();
  readonly #wrong = new HashCache();

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
  }

  /** @throws RequestError (rejects) `too_many_requests`. */
  async check(user: AuthUser | undefined, name: string, password: string): Promise<boolean> {
    const isKnown = user !== undefined && !user.noPassword && user.passwordHash !== '';
    const hash = isKnown ? user.passwordHash : dummyHash;
    const fingerprint = this.#credentials.fingerprint(JSON.stringify([name, password]));
    const kept = this.#cachedResult(fingerprint, hash);
    if (kept !== undefined) return kept;
    return this.#pending.run(`${fingerprint} ${hash}`, async () => {
      const isShort = new TextEncoder().encode(password).length <= limits.passwordBytesMax;
      const matches = await this.#queue.run(isKnown ? name : unknownUsers, () =>
        this.#credentials.matches(password, hash),
      );
      const isCorrect = matches && isKnown && isShort;
      (isCorrect ? this.#correct : this.#wrong).add(fingerprint, hash);
      return isCorrect;
    });
  }

  hash(password: string): Promise<string> {
    return this.#credentials.hash(password);
  }

  /** Returns the cached result of an earlier check, if any. */
  #cachedResult(fingerprint: string, hash: string): boolean | undefined {
    if (this.#correct.has(fingerprint, hash)) return true;
    return this.#wrong.has(fingerprint, hash) ? false : undefined;
  }
}

/**
 * Maps fingerprints of a name and password to the hash with which they were compared, least
 * recently used first.
 */
class HashCache {
  readonly #hashes = new Map<string, string>();

  has(fingerprint: string, hash: string): boolean {
    if (this.#hashes.get(fingerprint) !== hash) return false;
    this.add(fingerprint, hash);
    return true;
  }

  add(fingerprint: string, hash: string): void {
    this.#hashes.delete(fingerprint);
    this.#hashes.set(fingerprint, hash);
    const [oldest] = this.#hashes.keys();
    if (this.#hashes.size > cachedMax && oldest !== undefined) this.#hashes.delete(oldest);
  }
}

/** Maximum queued password checks. Each uses a core for a tenth of a second. */
const waitingMax = 64;

interface PendingCheck {
  readonly start: () => void;
  readonly reject: (error: RequestError) => void;
}

/**
 * Checks one password at a time, round-robin by user name and newest first within a name. A caller
 * guessing passwords, or a service with a stale one, therefore delays other users' logins by at
 * most one check.
 */
class PasswordQueue {
  /** Queued checks by user name, in the order in which the names will be served. */
  readonly #waiting = new Map<string, PendingCheck[]>();
  #size = 0;
  #isRunning = false;

  /**
   * Queues `work` under a user name.
   * @throws RequestError (rejects) `too_many_requests` if the queue overflows, for the oldest
   * request of the busiest name.
   */
  async run<Outcome>(name: string, work: () => Promise<Outcome>): Promise<Outcome> {
    if (this.#isRunning) await this.#wait(name);
    this.#isRunning = true;
    try {
      return await work();
    } finally {
      this.#isRunning = false;
      this.#startNext();
    }
  }

  #wait(name: string): Promise<void> {
    return new Promise((start, reject) => {
      this.#waiting.getOrInsert(name, []).push({ start, reject });
      if (++this.#size > waitingMax) this.#refuseOne();
    });
  }

  #startNext(): void {
    const [next] = this.#waiting;
    if (next === undefined) return;
    const [name, ofName] = next;
    this.#waiting.delete(name);
    const latest = ofName.pop();
    if (ofName.length > 0) this.#waiting.set(name, ofName);
    this.#size--;
    // Set now, so that new requests cannot overtake the one that is about to resume.
    this.#isRunning = true;
    latest?.start();
  }

  #refuseOne(): void {
    let most = '';
    let longest: PendingCheck[] = [];
    for (const [name, ofName] of this.#waiting) {
      if (ofName.length > longest.length) [most, longest] = [name, ofName];
    }
    const oldest = longest.shift();
    if (longest.length === 0) this.#waiting.delete(most);
    this.#size--;
    oldest?.reject(
      new RequestError(
        'too_many_requests',
        `etcdserver: too many requests; ${waitingMax} passwords are already waiting to be verified. Try again, or log in once and reuse the auth token`,
      ),
    );
  }
}
