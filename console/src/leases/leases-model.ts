import type { Client } from '@lockstep/client';
import { emptyBytes, type LeaseId } from '@lockstep/client/internal/protocol';
import type { CurrentUser } from '../login/current-user.ts';
import { failureText } from '../page/failure-text.ts';
import { keyText } from '../page/key-text.ts';
import { type Listing, matching, type Query, rowsMax } from '../page/listing.ts';
import { LeaseReader, type ReadLease, type ShownLease } from './read-leases.ts';

const concurrency = 200;

export interface LeasesModelOptions {
  readonly client: Client;
  readonly user: CurrentUser;
  readonly changed: () => void;
  /** Returns what the Leases page asks for, while it is open. */
  readonly query: () => Query | undefined;
}

/** The leases whose keys the user may read. */
export class LeasesModel {
  readonly #options: LeasesModelOptions;
  readonly #known = new Map<LeaseId, ReadLease>();
  #leases: readonly ShownLease[] | undefined;
  #listing: (Query & Listing<ShownLease>) | undefined;
  #isPartial = false;
  #isReading = false;
  #allDueAt = 0;
  #fault: string | undefined;

  constructor(options: LeasesModelOptions) {
    this.#options = options;
  }

  /** True if the user's permissions may hide some leases. */
  get isPartial(): boolean {
    return this.#isPartial;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /**
   * Returns undefined until all leases have been read. They start out sorted by name, and new ones
   * are appended so that no row moves. The chosen lease is always listed.
   */
  list({ search, name }: Query): Listing<ShownLease> | undefined {
    const all = this.#leases;
    if (all === undefined) return undefined;
    if (this.#listing?.search === search && this.#listing.name === name) return this.#listing;
    const found = matching(all, search, (one) =>
      [one.name, one.id, ...one.keys.map(keyText)].join(' '),
    );
    const kept = new Set(found.slice(0, rowsMax));
    const rows = all.filter((one) => kept.has(one) || one.id === name);
    this.#listing = { search, name, rows, matches: found.length, total: all.length };
    return this.#listing;
  }

  /** Reads the new and the listed leases, and the others when they are due. Never rejects. */
  async refresh(): Promise<void> {
    const query = this.#options.query();
    if (this.#isReading || query === undefined) return;
    this.#isReading = true;
    try {
      if (await this.#read(query)) this.#show();
      this.#fault = undefined;
    } catch (error) {
      this.#fault = failureText(error, 'view leases');
    }
    this.#isReading = false;
    this.#options.changed();
  }

  /** Returns false if the user has left the page. */
  async #read(query: Query): Promise<boolean> {
    const { client } = this.#options;
    const known = this.#known;
    const ids = new Set(await client.leases.list());
    for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
    const began = performance.now();
    const isAllDue = began >= this.#allDueAt;
    const listed = new Set([query.name, ...(this.list(query)?.rows ?? []).map(({ id }) => id)]);
    const wanted = [...ids].filter((id) => isAllDue || listed.has(id) || !known.has(id));
    const reader = new LeaseReader(client);
    const read = async (id: LeaseId) => known.set(id, await reader.read(id, known.get(id)));
    for (let at = 0; at < wanted.length; at += concurrency) {
      if (this.#options.query() === undefined) return false;
      await Promise.all(wanted.slice(at, at + concurrency).map(read));
    }
    // Each lease takes a request, so rest for as long as it took to read them all.
    if (isAllDue) this.#allDueAt = began + 2 * (performance.now() - began);
    return true;
  }

  #show(): void {
    const { user } = this.#options;
    const all = [...this.#known.values()];
    this.#isPartial = user.accessTo(emptyBytes) !== 'all' || all.includes('denied');
    // An older etcd names the keys to any user. A lease without keys may be anyone's.
    const isVisible = ({ keys }: ShownLease): boolean =>
      !this.#isPartial || (keys.length > 0 && keys.every((key) => user.mayRead(key)));
    const positions = new Map(this.#leases?.map(({ id }, at) => [id, at]));
    const positionOf = ({ id }: ShownLease): number => positions.get(id) ?? positions.size;
    this.#leases = all
      .filter((one) => typeof one === 'object')
      .filter(isVisible)
      .sort((a, b) => positionOf(a) - positionOf(b) || byName(a, b));
    this.#listing = undefined;
  }
}

const names = new Intl.Collator('en', { numeric: true });

/** Leases without keys come last. */
function byName(a: ShownLease, b: ShownLease): number {
  const isEmpty = ({ keys }: ShownLease): number => Number(keys.length === 0);
  return isEmpty(a) - isEmpty(b) || names.compare(a.name, b.name) || (a.id < b.id ? -1 : 1);
}
