import { limits, TableError } from '@lockstep/client/protocol';
import type { Credentials } from '../../ports.ts';
import type { AuthUser } from '../../store.ts';

/** Limit of the results that are kept for each outcome. They avoid a bcrypt check for each request. */
const keptMax = 1_000;
/** Unknown users share a turn, so that their number does not delay others. */
const unknownUsers = '';
/** Compared for unknown users, so that the response time does not reveal whether a user exists. */
const dummyHash = '$2b$10$hJLTR4XZCscpqvcJqPr7H.cZ6488cUa0RQR2QgREX8EXYbAJLGM6a';

/** Checks passwords with bcrypt, and remembers the results. */
export class PasswordChecks {
  readonly #credentials: Credentials;
  readonly #queue = new PasswordQueue();
  readonly #correct = new KeptHashes();
  readonly #wrong = new KeptHashes();

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
  }

  /** @throws TableError (rejects) `too_many_requests`. */
  async check(user: AuthUser | undefined, name: string, password: string): Promise<boolean> {
    const isKnown = user !== undefined && !user.noPassword && user.passwordHash !== '';
    const hash = isKnown ? user.passwordHash : dummyHash;
    const fingerprint = this.#credentials.fingerprint(JSON.stringify([name, password]));
    const kept = this.#kept(fingerprint, hash);
    if (kept !== undefined) return kept;
    const isShort = new TextEncoder().encode(password).length <= limits.passwordBytesMax;
    const matches = await this.#queue.run(
      isKnown ? name : unknownUsers,
      // An earlier request in the queue may have had the same password.
      async () => this.#kept(fingerprint, hash) ?? this.#credentials.matches(password, hash),
    );
    const isCorrect = matches && isKnown && isShort;
    (isCorrect ? this.#correct : this.#wrong).add(fingerprint, hash);
    return isCorrect;
  }

  hash(password: string): Promise<string> {
    return this.#credentials.hash(password);
  }

  /** Returns the result of an earlier check; undefined if none is kept. */
  #kept(fingerprint: string, hash: string): boolean | undefined {
    if (this.#correct.has(fingerprint, hash)) return true;
    return this.#wrong.has(fingerprint, hash) ? false : undefined;
  }
}

/** Maps fingerprints of a name and password to the hash with which they were compared, least recently used first. */
class KeptHashes {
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
    if (this.#hashes.size > keptMax && oldest !== undefined) this.#hashes.delete(oldest);
  }
}

/** Each bcrypt check uses a core for a tenth of a second. */
const waitingMax = 64;

interface Waiting {
  readonly start: () => void;
  readonly reject: (error: TableError) => void;
}

/**
 * Checks one password at a time, in turn for each user name, and the latest request of a name first. So a caller who
 * guesses passwords, or a service with an old one, delays the logins of other users by one check at most.
 */
class PasswordQueue {
  /** The name whose turn is next is first. */
  readonly #waiting = new Map<string, Waiting[]>();
  #size = 0;
  #isRunning = false;

  /** @throws TableError (rejects) `too_many_requests`, for the oldest request of the name with most of them. */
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
      const ofName = this.#waiting.get(name) ?? [];
      this.#waiting.set(name, ofName);
      ofName.push({ start, reject });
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
    // Keeps requests that arrive before the next one continues behind it.
    this.#isRunning = true;
    latest?.start();
  }

  #refuseOne(): void {
    let most = '';
    let longest: Waiting[] = [];
    for (const [name, ofName] of this.#waiting) {
      if (ofName.length > longest.length) [most, longest] = [name, ofName];
    }
    const oldest = longest.shift();
    if (longest.length === 0) this.#waiting.delete(most);
    this.#size--;
    oldest?.reject(
      new TableError(
        'too_many_requests',
        `etcdserver: too many requests; ${waitingMax} passwords are already waiting to be verified. Try again, or log in once and reuse the auth token`,
      ),
    );
  }
}
