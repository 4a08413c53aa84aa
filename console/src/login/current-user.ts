import {
  Auth,
  type Client,
  DeniedError,
  type Permission,
  UnauthenticatedError,
} from '@lockstep/client';
import { type ByteString, emptyBytes } from '@lockstep/client/internal/protocol';
import { reservedStart } from '@lockstep/config/internal';
import { intersectRanges, type KeyRange, keyAfter, rangeOf } from '../keys/key-range.ts';
import { bytesOf } from '../page/previews.ts';
import { folderOf } from '../page/url-fragment.ts';

/** How many of the keys with some prefix a user may read. */
export type Access = 'all' | 'some' | 'none';

/**
 * The current user and its permissions. Must be refreshed regularly, because permissions can
 * change.
 */
export class CurrentUser {
  /** The username. Undefined before login, and when authenticated by a client certificate. */
  readonly name: string | undefined;
  readonly #auth: Auth;
  #requiresLogin = false;
  #isAuthenticated = true;
  /**
   * The ranges that the user may read. Empty if all keys are readable or the permissions are
   * unknown.
   */
  #readable: readonly KeyRange[] = [];
  /**
   * The ranges that the user may write. Undefined if all keys are writable or the permissions are
   * unknown.
   */
  #writable: readonly KeyRange[] | undefined;

  constructor(client: Client, name: string | undefined) {
    this.#auth = new Auth(client);
    this.name = name;
  }

  get requiresLogin(): boolean {
    return this.#requiresLogin;
  }

  /** True if the cluster requires a login and the user is not or no longer authenticated. */
  get mustLogIn(): boolean {
    return this.#requiresLogin && !this.#isAuthenticated;
  }

  /** True if the user may read only some of the keys. */
  get isLimited(): boolean {
    return this.isLimitedIn(emptyBytes);
  }

  /** Returns whether the user may read some, but not all, keys with a prefix. */
  isLimitedIn(prefix: ByteString): boolean {
    const all = rangeOf(prefix);
    return this.rangesIn(prefix).some(({ from, to }) => from !== all.from || to !== all.to);
  }

  /**
   * Returns the readable ranges under a prefix. If there are none, returns the whole prefix, so
   * that reading it produces the store's permission error.
   */
  rangesIn(prefix: ByteString): readonly KeyRange[] {
    const parts = intersectRanges(this.#readable, rangeOf(prefix));
    return parts.length === 0 ? [rangeOf(prefix)] : parts;
  }

  /** Returns whether the user may read at least one key with a prefix, as far as is known. */
  mayReadSome(prefix: ByteString): boolean {
    return this.#mayReadIn(rangeOf(prefix));
  }

  /** The permissions of a client certificate's user are unknown, which counts as `all`. */
  accessTo(prefix: ByteString): Access {
    if (!this.mayReadSome(prefix)) return 'none';
    return this.isLimitedIn(prefix) ? 'some' : 'all';
  }

  /** A limited user's first writable folder, or else the first readable one. */
  get homeFolder(): ByteString | undefined {
    const folders = (this.isLimited ? this.rangesIn(emptyBytes) : [])
      .filter(({ from, to }) => to === rangeOf(from).to && !from.startsWith(reservedStart))
      .map(({ from }) => folderOf(from));
    return folders.find((one) => this.mayWriteSome(one)) ?? folders[0];
  }

  mayRead(key: ByteString): boolean {
    return this.#mayReadIn({ from: key, to: keyAfter(key) });
  }

  mayWrite(key: ByteString): boolean {
    return this.#mayWriteIn({ from: key, to: keyAfter(key) });
  }

  /** Returns whether the user may write at least one key with a prefix. */
  mayWriteSome(prefix: ByteString): boolean {
    return this.#mayWriteIn(rangeOf(prefix));
  }

  #mayReadIn(range: KeyRange): boolean {
    return this.#writable === undefined || intersectRanges(this.#readable, range).length > 0;
  }

  #mayWriteIn(range: KeyRange): boolean {
    return this.#writable === undefined || intersectRanges(this.#writable, range).length > 0;
  }

  /** Records that the cluster has rejected a call for lack of valid credentials. */
  rejected(): void {
    this.#requiresLogin = true;
    this.#isAuthenticated = false;
  }

  /**
   * Reloads the auth status and permissions. Never rejects; after an error, the last state is kept.
   */
  async refresh(): Promise<void> {
    try {
      this.#requiresLogin = (await this.#auth.status()).enabled;
      if (!this.#requiresLogin) {
        this.#readable = [];
        this.#writable = undefined;
        return;
      }
      // Users may always read their own roles. Without a login, this call fails as unauthenticated
      // for any name.
      const roles = await this.#auth.rolesOf(this.name ?? 'root');
      this.#isAuthenticated = true;
      if (this.name === undefined) return;
      const permissions = await Promise.all(roles.map((role) => this.#auth.permissionsOf(role)));
      const isRoot = roles.includes('root');
      this.#readable = isRoot ? [] : rangesOf(permissions.flat(), 'read');
      this.#writable = isRoot ? undefined : rangesOf(permissions.flat(), 'write');
    } catch (error) {
      if (error instanceof UnauthenticatedError) this.rejected();
      // The user of a client certificate is authenticated, but may not read the roles of `root`.
      else if (error instanceof DeniedError && this.name === undefined)
        this.#isAuthenticated = true;
    }
  }
}

function rangesOf(
  permissions: readonly Permission[],
  access: 'read' | 'write',
): readonly KeyRange[] {
  // Skip ranges that start with the byte 0xFF, where a gateway keeps write receipts that clients
  // may not read.
  return permissions
    .filter(({ permission, key }) => permission.includes(access) && bytesOf(key) < '\xff')
    .map(({ key, rangeEnd }) => ({
      from: bytesOf(key),
      to: rangeEnd === undefined ? keyAfter(bytesOf(key)) : bytesOf(rangeEnd),
    }));
}
