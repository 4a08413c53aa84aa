import type { Client } from '@lockstep/client';
import { emptyBytes, type LeaseId } from '@lockstep/client/internal/protocol';
import type { CurrentUser } from '../login/current-user.ts';
import { failureText } from '../page/failure-text.ts';
import { keyText } from '../page/key-text.ts';
import { type Listing, matching, type Query, rowsMax } from '../page/listing.ts';
import { LeaseReader, type ReadLease, type ShownLease } from './read-leases.ts';

/** Each lease takes a request, so a refresh reads the listed ones and only some of the others. */
const batchSize = 200;
/** How long a refresh reads further batches while leases are unread or the user is searching. */
const readMsMax = 1_000;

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
  /** In the order in which they were last read. */
  readonly #known = new Map<LeaseId, ReadLease>();
  #leases: readonly ShownLease[] | undefined;
  #listing: (Query & Listing<ShownLease>) | undefined;
  #isPartial = false;
  #isReading = false;
  #unread = 0;
  #checkedName: string | undefined;
  #fault: string | undefined;

  constructor(options: LeasesModelOptions) {
    this.#options = options;
  }

  /** True if the user's permissions may hide some leases. */
  get isPartial(): boolean {
    return this.#isPartial;
  }

  /** The number of leases that have yet to be read, and may be missing from the list. */
  get unread(): number {
    return this.#unread;
  }

  /** The chosen lease that the last refresh has looked for. */
  get checkedName(): string | undefined {
    return this.#checkedName;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /**
   * Returns undefined before the first refresh. The leases start out sorted by name, and later
   * ones are appended so that no row moves. The chosen lease is always listed.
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

  /** Refreshes the list, and continues while leases are unread. Never rejects. */
  async refresh(): Promise<void> {
    const query = this.#options.query();
    if (this.#isReading || query === undefined) return;
    this.#isReading = true;
    try {
      await this.#read(query);
      this.#show();
      this.#checkedName = query.name;
      this.#fault = undefined;
    } catch (error) {
      this.#fault = failureText(error, 'view leases');
    }
    this.#isReading = false;
    this.#options.changed();
    const isBehind = this.#unread > 0 || this.#options.query()?.name !== query.name;
    if (isBehind && this.#fault === undefined) void this.refresh();
  }

  /** Reads the listed leases, then the unread ones, then those that were read longest ago. */
  async #read(query: Query): Promise<void> {
    const { client } = this.#options;
    const known = this.#known;
    const ids = new Set(await client.leases.list());
    for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
    const listed = [query.name ?? '', ...(this.list(query)?.rows ?? []).map(({ id }) => id)];
    const unread = [...ids].filter((id) => !known.has(id));
    const queue = [...new Set([...listed.filter((id) => ids.has(id)), ...unread, ...known.keys()])];
    const reader = new LeaseReader(client);
    const read = async (id: LeaseId): Promise<void> => {
      const lease = await reader.read(id, known.get(id));
      known.delete(id);
      known.set(id, lease);
    };
    // Show the first batch immediately.
    const until = this.#leases === undefined ? 0 : performance.now() + readMsMax;
    const needsMore = (): boolean => known.size < ids.size || query.search !== '';
    do await Promise.all(queue.splice(0, batchSize).map(read));
    while (queue.length > 0 && needsMore() && performance.now() < until);
    this.#unread = ids.size - known.size;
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
