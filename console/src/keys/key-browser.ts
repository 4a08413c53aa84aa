import type { ByteString } from '@lockstep/client/protocol';
import { isNarrow } from '../page/rendering.ts';
import { type Address, keyAddress, pathTo, viewAddress } from '../page/url-fragment.ts';
import type { KeyIndex } from './key-index.ts';
import type { KeyLoader } from './key-loader.ts';
import { RowLayout } from './row-layout.ts';
import {
  contentOf,
  flatContentOf,
  idOf,
  isFolder,
  type Listing,
  type Row,
  Search,
} from './table-rows.ts';

/** How long rows stay in place after the pointer moves. */
const freezeMs = 1_500;

/** The state of the tree of folders and of the table of keys. */
export class KeyBrowser {
  readonly feed: KeyLoader;
  /** The folders whose subfolders the tree shows. */
  readonly expanded = new Set<ByteString>();
  /** The selected row, and its last position. */
  #active: { readonly id: string; at: number } | undefined;
  /** True if the row was selected with a click, after which Space scrolls as on any page. */
  wasClicked = false;
  /** How far the table is scrolled, in pixels. */
  scrollTop = 0;
  readonly layout = new RowLayout(() => (isNarrow() ? 60 : 40));
  #address = viewAddress('keys');
  #search = new Search('');
  #showsSecrets = false;
  /** Cached listings, by folder. The search results are stored under `undefined`. */
  readonly #listings = new Map<ByteString | undefined, Listing>();
  #flat: { readonly nested: Listing; readonly listing: Listing } | undefined;
  #cachedIndex: { readonly index: KeyIndex; readonly version: number } | undefined;

  /** The rows in their frozen order, and the listing that supplies their content. */
  #frozen: { readonly shown: Listing; readonly source: Listing } | undefined;
  #freezeTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #changed: () => void;

  constructor(feed: KeyLoader, changed: () => void) {
    this.feed = feed;
    this.#changed = changed;
  }

  /** The Keys view's most recent page address, which is kept while another view is shown. */
  get address(): Address {
    return this.#address;
  }

  /**
   * The index of the selected row, or -1. The selection follows its key when rows move, and is
   * cleared when the key is deleted.
   */
  get active(): number {
    const active = this.#active;
    if (active === undefined) return -1;
    const { rows } = this.listing;
    const row = rows[active.at];
    if (row === undefined || idOf(row) !== active.id)
      active.at = rows.findIndex((one) => idOf(one) === active.id);
    if (active.at < 0) this.#active = undefined;
    return active.at;
  }

  set active(at: number) {
    const row = at < 0 ? undefined : this.listing.rows[at];
    this.#active = row && { id: idOf(row), at };
    this.wasClicked = false;
  }

  get showsSecrets(): boolean {
    return this.#showsSecrets;
  }

  /**
   * Reveals or masks secrets. Drops the cached search results, because the search skips masked
   * text.
   */
  showSecrets(areShown: boolean): void {
    this.#showsSecrets = areShown;
    this.#listings.delete(undefined);
    this.#changed();
  }

  get search(): Search {
    return this.#search;
  }

  /** The rows of the table. */
  get listing(): Listing {
    const source = this.#current;
    if (this.#frozen === undefined) return source;
    if (this.#frozen.source !== source) {
      const recent = new Map(source.rows.map((row) => [idOf(row), row]));
      const rows = this.#frozen.shown.rows.map((row) => recent.get(idOf(row)) ?? row);
      this.#frozen = { shown: { ...source, rows }, source };
    }
    return this.#frozen.shown;
  }

  /** True if the table lists the keys of subfolders instead of the subfolders themselves. */
  get isFlat(): boolean {
    return this.#search.isEmpty && this.#current !== this.#listing(this.#address.folder);
  }

  get #current(): Listing {
    if (!this.#search.isEmpty) return this.#listing(undefined);
    const { folder, internal } = this.#address;
    const nested = this.#listing(folder);
    if (this.#flat?.nested !== nested)
      this.#flat = { nested, listing: flatContentOf(this.feed.index, folder, nested, internal) };
    return this.#flat.listing;
  }

  /**
   * Briefly freezes the row order, so that a new or deleted key doesn't move a toggle under the
   * pointer.
   */
  hold(): void {
    if (!this.feed.isLive) return;
    this.#frozen ??= { shown: this.#current, source: this.#current };
    clearTimeout(this.#freezeTimer);
    this.#freezeTimer = setTimeout(() => this.release(), freezeMs);
  }

  release(): void {
    this.#frozen = undefined;
    this.#changed();
  }

  contentOf(folder: ByteString): Listing {
    return this.#listing(folder);
  }

  show(address: Address): void {
    const { folder, search, internal, prefix } = address;
    const before = this.#address;
    this.#address = address;
    this.#frozen = undefined;
    if (search !== before.search) this.#search = new Search(search);
    if (internal !== before.internal) this.#listings.clear();
    if (folder !== before.folder) for (const one of pathTo(folder)) this.expanded.add(one);
    if (folder !== before.folder || search !== before.search) {
      this.#listings.delete(undefined);
      this.active = -1;
      this.scrollTop = 0;
      this.layout.clear();
    }
    this.feed.need(prefix ?? folder);
  }

  folderAddress(folder: ByteString): Address {
    return { ...viewAddress('keys'), folder, internal: this.#address.internal };
  }

  /**
   * Returns a row's link target. A key opens in the side panel without changing the listed rows.
   */
  addressOf(row: Row): Address {
    return isFolder(row) ? this.folderAddress(row.key) : { ...this.#address, key: row.key };
  }

  keyAddress(key: ByteString): Address {
    return keyAddress(key, this.#address.internal);
  }

  #listing(folder: ByteString | undefined): Listing {
    const { index } = this.feed;
    if (this.#cachedIndex?.index !== index || this.#cachedIndex.version !== index.version) {
      this.#listings.clear();
      this.#cachedIndex = { index, version: index.version };
    }
    const { internal } = this.#address;
    const listing =
      this.#listings.get(folder) ??
      (folder === undefined
        ? this.#search.find(index, this.#address.folder, internal, this.#showsSecrets)
        : contentOf(index, folder, internal));
    this.#listings.set(folder, listing);
    return listing;
  }
}
