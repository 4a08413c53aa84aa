import assert from 'node:assert/strict';
import type { PermissionKind, UnaryMethodName } from '@lockstep/client/protocol';
import { FakeCredentials } from '../../../test/support/members/fake-credentials.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { JsonApi } from '../../src/api/json/json-api.ts';
import type { Caller } from '../../src/service/caller.ts';
import { MemberService } from '../../src/service/member-service.ts';

/** A service over a {@link TestStore}, with users and permissions for tests. */
export class AuthRig {
  readonly store = new TestStore();
  readonly credentials = new FakeCredentials();
  now = 1_000_000;
  readonly service = new MemberService({
    store: this.store,
    version: '0',
    credentials: this.credentials,
    wallMs: () => this.now,
  });
  readonly api = new JsonApi(this.service);

  constructor() {
    this.addUser('root');
    this.store.changePermissions({ action: 'userGrantRole', name: 'root', role: 'root' });
  }

  addUser(name: string): void {
    const passwordHash = `hash of ${name}`;
    this.store.changePermissions({ action: 'userAdd', name, passwordHash, noPassword: false });
  }

  /** Adds a user and a role of the same name with these permissions. */
  user(name: string, ...permissions: readonly [PermissionKind, string, string?][]): this {
    this.addUser(name);
    this.store.changePermissions({ action: 'roleAdd', role: name });
    this.store.changePermissions({ action: 'userGrantRole', name, role: name });
    for (const [kind, key, rangeEnd = ''] of permissions) this.grant(name, kind, key, rangeEnd);
    return this;
  }

  grant(role: string, kind: PermissionKind, key: string, rangeEnd = ''): void {
    const permission = { kind, key: key as never, rangeEnd: rangeEnd as never };
    this.store.changePermissions({ action: 'roleGrantPermission', role, permission });
  }

  revoke(role: string, key: string, rangeEnd = ''): void {
    const range = { key: key as never, rangeEnd: rangeEnd as never };
    this.store.changePermissions({ action: 'roleRevokePermission', role, range });
  }

  enforce(): this {
    this.store.changePermissions({ action: 'authEnable', secret: 's' });
    return this;
  }

  as(user: string): Caller {
    const { revision } = this.store.auth();
    const token = this.credentials.tokens.issue(
      { user, revision, expiresAtMs: this.now + 300_000 },
      's',
    );
    const caller = this.service.authentication.identify({ token });
    assert.ok(!(caller instanceof Promise));
    return caller;
  }

  /** Returns `ok`, or the error code of a refused call. */
  async call(caller: Caller, method: UnaryMethodName, params: object): Promise<string> {
    try {
      await this.api.call(method, params as never, { caller });
      return 'ok';
    } catch (error) {
      return (error as { code: string }).code;
    }
  }
}
