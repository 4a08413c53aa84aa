import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import {
  type AuthChange,
  type AuthInfo,
  noLease,
  type PutRequest,
  type TxnOperation,
} from '../model.ts';
import { Machine } from '../state-machine.ts';
import { MachineRestorer } from '../state-restorer.ts';
import type { Command } from './command.ts';
import { encodeCommand } from './command-codec.ts';
import { mayRead } from './permission-recheck.ts';

const bytes = (text: string): ByteString => text as ByteString;
const put = (key: string, lease = noLease): PutRequest => ({
  key: bytes(key),
  value: bytes('v'),
  lease,
  prevKv: true,
  ignoreValue: false,
  ignoreLease: false,
});
const putCommand = (key: string, lease?: string): Command => ({ type: 'put', ...put(key, lease) });
const change = (action: AuthChange): Command => ({ type: 'auth', change: action });
const addUser = (name: string) =>
  change({ action: 'userAdd', name, passwordHash: 'h', noPassword: false });
const grant = (role: string, key: string, rangeEnd = '') =>
  change({
    action: 'roleGrantPermission',
    role,
    permission: { kind: 'readwrite', key: bytes(key), rangeEnd: bytes(rangeEnd) },
  });

class Rig {
  machine = new Machine();
  #index = 0;

  constructor() {
    this.machine.raiseClusterVersion(2);
  }

  run(command: Command, authInfo?: AuthInfo, once?: Parameters<typeof encodeCommand>[2]) {
    const origin = { incarnation: 1, sequence: ++this.#index };
    const payload = encodeCommand(origin, command, once, 2, authInfo);
    return this.machine.apply(payload, this.#index).reply;
  }

  /** Runs a command with the current auth revision. */
  runAs(user: string, command: Command, once?: Parameters<typeof encodeCommand>[2]) {
    return this.run(command, this.authInfo(user), once);
  }

  authInfo(user: string): AuthInfo {
    return { user, authRevision: this.machine.auth.state.revision };
  }

  /** Enables auth with the users `ada`, who has all permissions below a/, and `bob`, below b/. */
  enableAuth(): this {
    for (const name of ['root', 'ada', 'bob']) this.run(addUser(name));
    for (const [name, role, key, end] of [
      ['ada', 'as', 'a/', 'a0'],
      ['bob', 'bs', 'b/', 'b0'],
    ] as const) {
      this.run(change({ action: 'roleAdd', role }));
      this.run(grant(role, key, end));
      this.run(change({ action: 'userGrantRole', name, role }));
    }
    this.run(change({ action: 'userGrantRole', name: 'root', role: 'root' }));
    this.run(change({ action: 'authEnable', secret: 's' }));
    assert.ok(this.machine.auth.state.enabled);
    return this;
  }
}

const old = { type: 'refused', code: 'auth_revision_old' };
const denied = { type: 'refused', code: 'permission_denied' };

test('a command from an earlier auth revision is refused without effect, and can be repeated', () => {
  const rig = new Rig().enableAuth();
  const before = rig.authInfo('ada');
  rig.runAs('root', change({ action: 'userRevokeRole', name: 'ada', role: 'as' }));
  const { revision } = rig.machine.store;
  assert.deepEqual(rig.run(putCommand('a/1'), before), old);
  assert.equal(rig.machine.store.revision, revision);
  assert.equal(rig.runAs('ada', putCommand('a/1')).type, 'put');
});

test('the refusal of a command from an earlier auth revision is not recorded, so the repeated command runs', () => {
  const rig = new Rig().enableAuth();
  const client = rig.runAs('ada', { type: 'registerClient' });
  assert.ok(client.type === 'registerClient');
  const once = { clientId: client.clientId, sequence: 1, ackedBelow: 1 };
  const before = rig.authInfo('ada');
  rig.runAs('root', addUser('eve'));
  assert.deepEqual(rig.run(putCommand('a/1'), before, once), old);
  assert.equal(rig.runAs('ada', putCommand('a/1'), once).type, 'put');
});

test('a command without a user is refused while auth is enabled, unless members propose it themselves', () => {
  const rig = new Rig().enableAuth();
  for (const command of [
    putCommand('a/1'),
    { type: 'deleteRange', key: bytes('a'), rangeEnd: bytes(''), prevKv: false },
    { type: 'txn', compares: [], success: [], failure: [] },
    { type: 'leaseGrant', id: '7', ttl: 10 },
    { type: 'leaseRevoke', id: '7' },
    { type: 'registerClient' },
    addUser('eve'),
    change({ action: 'authDisable' }),
  ] satisfies Command[]) {
    assert.deepEqual(rig.run(command), old, command.type);
  }
  for (const command of [
    { type: 'leaseRenew', ids: ['7'] },
    { type: 'leaseExpire', marks: [] },
    { type: 'hashCheck' },
    { type: 'raiseAlarm', memberId: '1', alarm: 'nospace' },
    { type: 'clearAlarm', memberId: '1', alarm: 'nospace' },
  ] satisfies Command[]) {
    assert.notEqual(rig.run(command).type, 'refused', command.type);
  }
});

test('a command from an earlier auth revision is applied after auth is disabled', () => {
  const rig = new Rig().enableAuth();
  const before = rig.authInfo('ada');
  rig.runAs('root', change({ action: 'authDisable' }));
  assert.equal(rig.run(putCommand('a/1'), before).type, 'put');
  assert.equal(rig.run(putCommand('b/1')).type, 'put');
});

describe('a lease with keys that a user may not write', () => {
  const nested = (operation: TxnOperation): Command => ({
    type: 'txn',
    compares: [],
    success: [],
    failure: [{ type: 'txn', request: { compares: [], success: [operation], failure: [] } }],
  });

  test('a user without write permission for all keys of a lease can neither revoke the lease nor attach keys', () => {
    const rig = new Rig().enableAuth();
    rig.runAs('root', { type: 'leaseGrant', id: '7', ttl: 10 });
    assert.equal(rig.runAs('ada', putCommand('a/1', '7')).type, 'put');
    assert.deepEqual(rig.runAs('bob', putCommand('b/1', '7')), denied);
    rig.runAs('root', putCommand('b/1', '7'));
    assert.deepEqual(rig.runAs('ada', { type: 'leaseRevoke', id: '7' }), denied);
    assert.deepEqual(rig.runAs('ada', putCommand('a/2', '7')), denied);
    const inside = nested({ type: 'put', request: put('a/2', '7') });
    assert.deepEqual(rig.runAs('ada', inside), denied);
    assert.equal(rig.runAs('ada', nested({ type: 'put', request: put('a/2') })).type, 'txn');
    assert.equal(rig.runAs('root', { type: 'leaseRevoke', id: '7' }).type, 'done');
  });

  test('a user with write permission for all keys of a lease can revoke the lease', () => {
    const rig = new Rig().enableAuth();
    rig.runAs('ada', { type: 'leaseGrant', id: '7', ttl: 10 });
    rig.runAs('ada', putCommand('a/1', '7'));
    assert.equal(rig.runAs('ada', { type: 'leaseRevoke', id: '7' }).type, 'done');
  });
});

test('the recorded replies of a user are not returned to other users', () => {
  const rig = new Rig().enableAuth();
  const client = rig.runAs('ada', { type: 'registerClient' });
  assert.ok(client.type === 'registerClient');
  const once = { clientId: client.clientId, sequence: 1, ackedBelow: 1 };
  rig.runAs('ada', putCommand('a/1'));
  const first = rig.runAs('ada', putCommand('a/1'), once);
  assert.ok(first.type === 'put' && first.prevKv?.key === 'a/1');
  assert.deepEqual(rig.runAs('bob', putCommand('b/1'), once), {
    type: 'refused',
    code: 'client_expired',
    revision: undefined,
  });
  assert.deepEqual(rig.runAs('ada', putCommand('a/1'), once), first);
});

test('auth and the users of clients are part of the hash and of a snapshot', () => {
  const rig = new Rig().enableAuth();
  rig.runAs('ada', { type: 'registerClient' });
  const before = rig.machine.hash();
  const restorer = new MachineRestorer();
  for (const chunk of rig.machine.image().chunks()) restorer.push(chunk);
  const restored = restorer.finish();
  assert.equal(restored.hash(), before);
  assert.deepEqual(restored.auth.state, rig.machine.auth.state);
  assert.deepEqual(restored.replies.view(), rig.machine.replies.view());
  rig.runAs('root', addUser('eve'));
  assert.notEqual(rig.machine.hash(), before);
});

test('auth changes are refused below the cluster version that introduced them', () => {
  const machine = new Machine();
  const apply = (command: Command, index: number) =>
    machine.apply(encodeCommand({ incarnation: 1, sequence: index }, command, undefined, 2), index)
      .reply;
  const before = machine.hash();
  assert.deepEqual(apply(addUser('ada'), 1), { type: 'refused', code: 'cluster_too_old' });
  assert.equal(machine.hash(), before);
  assert.deepEqual(machine.build.firstVersionOf(addUser('ada')), 2);
});

test('a recorded reply is not returned to a user who may no longer read its keys', () => {
  const rig = new Rig().enableAuth();
  const registered = rig.runAs('ada', { type: 'registerClient' });
  assert.ok(registered.type === 'registerClient');
  const once = { clientId: registered.clientId, sequence: 1, ackedBelow: 1 };
  rig.runAs('ada', putCommand('a/1'));
  const first = rig.runAs('ada', putCommand('a/1'), once);
  assert.deepEqual(rig.runAs('ada', putCommand('a/1'), once), first);
  const range = { key: bytes('a/'), rangeEnd: bytes('a0') };
  rig.runAs('root', change({ action: 'roleRevokePermission', role: 'as', range }));
  const { type, code } = rig.runAs('ada', putCommand('b/1'), once) as {
    type: string;
    code: string;
  };
  assert.deepEqual([type, code], ['refused', 'reply_evicted']);
});

test("a recorded reply may hold the schema of the user's own folder", () => {
  const rig = new Rig().enableAuth();
  const range = { key: bytes('a/'), rangeEnd: bytes('a0') };
  const permission = { kind: 'readwrite', ...range } as const;
  rig.runAs('root', change({ action: 'roleGrantPermission', role: 'as', permission }));
  const envelope = { authInfo: { user: 'ada' } };
  const mayReadSchemaOf = (folder: string, grantsOwnSchemas: boolean): boolean => {
    const reply = { type: 'put', prevKv: { key: bytes(`.lockstep-schema/${folder}`) } };
    return mayRead(rig.machine.auth.state, envelope, reply, grantsOwnSchemas);
  };
  assert.deepEqual(
    [mayReadSchemaOf('a/', true), mayReadSchemaOf('a/', false), mayReadSchemaOf('z/', true)],
    [true, false, false],
  );
});
