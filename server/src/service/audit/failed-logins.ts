import type { Cancel, Clock } from '../../io-interfaces.ts';
import { type AuditFields, quoted } from './audited-requests.ts';

const periodMs = 60_000;
/** How many pairs of user and address get their own lines in one period. */
const sourcesMax = 50;

interface Source {
  readonly user: string | undefined;
  readonly address: string;
  /** The failures that have not been logged yet. */
  unlogged: number;
}

/**
 * Logs failed logins in bounded memory and lines. The first failure of each user and address is
 * logged immediately, and the others are added up until the end of the period.
 */
export class FailedLogins {
  readonly #clock: Pick<Clock, 'every'>;
  readonly #write: (sentence: string, fields: AuditFields) => void;
  readonly #sources = new Map<string, Source>();
  /** The failures of the sources beyond the limit. */
  #others = 0;
  #cancel: Cancel | undefined;
  #isClosed = false;

  constructor(clock: Pick<Clock, 'every'>, write: (sentence: string, fields: AuditFields) => void) {
    this.#clock = clock;
    this.#write = write;
  }

  add(user: string | undefined, address = 'unknown'): void {
    const id = JSON.stringify([user, address]);
    const known = this.#sources.get(id);
    if (known !== undefined) known.unlogged++;
    else if (this.#sources.size >= sourcesMax) this.#others++;
    else {
      const source = { user, address, unlogged: 0 };
      this.#sources.set(id, source);
      this.#log(source, 1, 'failed login');
    }
    // A timer that starts after the shutdown would keep the process alive.
    if (this.#isClosed) this.#endPeriod();
    else this.#cancel ??= this.#clock.every(periodMs, () => this.#endPeriod());
  }

  close(): void {
    this.#isClosed = true;
    this.#endPeriod();
  }

  #endPeriod(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const source of this.#sources.values()) {
      if (source.unlogged > 0) this.#log(source, source.unlogged, moreText(source.unlogged));
    }
    const count = this.#others;
    if (count > 0) this.#write(`${moreText(count)} of other users or addresses`, { count });
    this.#sources.clear();
    this.#others = 0;
  }

  #log({ user, address }: Source, count: number, what: string): void {
    const as = user === undefined ? '' : ` as ${quoted(user)}`;
    const fields = { ...(user !== undefined && { user }), address, count };
    this.#write(`${what}${as} from ${address}`, fields);
  }
}

function moreText(count: number): string {
  return `${count} more failed ${count === 1 ? 'login' : 'logins'}`;
}
