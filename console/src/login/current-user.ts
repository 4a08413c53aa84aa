import { Auth, type Client, type Permission, UnauthenticatedError } from '@lockstep/client';
import { type ByteString, emptyBytes } from '@lockstep/client/protocol';
import { after, type KeyRange, partsIn, rangeOf } from '../keys/key-range.ts';
import { bytesOf } from '../page/wording.ts';

/** The current user and its permissions. Must be refreshed regularly, because permissions can change. */
export class CurrentUser {
  /** Undefined before a login and for a user of a client certificate. */
  readonly name: string | undefined;
  readonly #auth: Auth;
  #requiresLogin = false;
  #isKnown = true;
  /** Empty if the user may read all keys, or if the permissions are not known. */
  #readable: readonly KeyRange[] = [];

  constructor(client: Client, name: string | undefined) {
    this.#auth = new Auth(client);
    this.name = name;
  }

  get requiresLogin(): boolean {
    return this.#requiresLogin;
  }

  /** True if the cluster requires a login and the user is not or no longer authenticated. */
  get mustLogIn(): boolean {
    return this.#requiresLogin && !this.#isKnown;
  }

  /** False if the user may read all keys. */
  get isLimited(): boolean {
    const all = rangeOf(emptyBytes);
    return this.rangesIn(emptyBytes).some(({ from, to }) => from !== all.from || to !== all.to);
  }

  /**
   * Returns the keys with a prefix that the user may read. If there are none, it returns all, so that the store says why
   * they cannot be read.
   */
  rangesIn(prefix: ByteString): readonly KeyRange[] {
    const parts = partsIn(this.#readable, rangeOf(prefix));
    return parts.length === 0 ? [rangeOf(prefix)] : parts;
  }

  /** Never rejects; after an error, the last state is kept. */
  async refresh(): Promise<void> {
    try {
      this.#requiresLogin = (await this.#auth.status()).enabled;
      if (!this.#requiresLogin) {
        this.#readable = [];
        return;
      }
      // Users may always read their own roles. Without a login, this call fails as unauthenticated for any name.
      const roles = await this.#auth.rolesOf(this.name ?? 'root');
      this.#isKnown = true;
      if (this.name === undefined) return;
      const permissions = await Promise.all(roles.map((role) => this.#auth.permissionsOf(role)));
      this.#readable = roles.includes('root') ? [] : readableOf(permissions.flat());
    } catch (error) {
      if (error instanceof UnauthenticatedError) this.#isKnown = false;
      // The user of a client certificate is authenticated, but may not read the roles of `root`.
      else if (this.name === undefined && this.#requiresLogin) this.#isKnown = true;
    }
  }
}

function readableOf(permissions: readonly Permission[]): readonly KeyRange[] {
  return permissions
    .filter(({ permission }) => permission !== 'write')
    .map(({ key, rangeEnd }) => ({
      from: bytesOf(key),
      to: rangeEnd === undefined ? after(bytesOf(key)) : bytesOf(rangeEnd),
    }));
}
