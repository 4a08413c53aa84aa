/** The names of all methods. Separate from `methods.ts` to reduce the size of the client's browser bundle. */
import { changesStore, type MethodName, type OperatorChangeName } from './methods.ts';

const known: { readonly [Name in MethodName]: true } = {
  'kv.range': true,
  'kv.put': true,
  'kv.deleteRange': true,
  'kv.scan': true,
  'kv.history': true,
  'kv.recall': true,
  'kv.txn': true,
  'kv.compact': true,
  'lease.grant': true,
  'lease.revoke': true,
  'lease.keepAlive': true,
  'lease.timeToLive': true,
  'lease.list': true,
  'client.register': true,
  'watch.create': true,
  'watch.cancel': true,
  'watch.credit': true,
  'watch.progress': true,
  'cluster.members': true,
  'cluster.memberAdd': true,
  'cluster.memberRemove': true,
  'cluster.memberUpdate': true,
  'cluster.memberPromote': true,
  'cluster.memberReplace': true,
  'maintenance.status': true,
  'maintenance.requestRates': true,
  'maintenance.moveLeader': true,
  'maintenance.alarms': true,
  'maintenance.disarm': true,
  'maintenance.arm': true,
  'maintenance.hash': true,
  'maintenance.hashKv': true,
  'maintenance.defragment': true,
  'maintenance.erase': true,
  'auth.status': true,
  'auth.enable': true,
  'auth.disable': true,
  'auth.login': true,
  'auth.userAdd': true,
  'auth.userDelete': true,
  'auth.userChangePassword': true,
  'auth.userGrantRole': true,
  'auth.userRevokeRole': true,
  'auth.userGet': true,
  'auth.userList': true,
  'auth.roleAdd': true,
  'auth.roleDelete': true,
  'auth.roleGrantPermission': true,
  'auth.roleRevokePermission': true,
  'auth.roleGet': true,
  'auth.roleList': true,
};

export const methodNames = Object.keys(known) as readonly MethodName[];

export function isMethodName(name: string): name is MethodName {
  return Object.hasOwn(known, name);
}

const operatorChanges: { readonly [Name in OperatorChangeName]: true } = {
  'cluster.memberAdd': true,
  'cluster.memberRemove': true,
  'cluster.memberUpdate': true,
  'cluster.memberPromote': true,
  'cluster.memberReplace': true,
  'maintenance.moveLeader': true,
  'auth.userAdd': true,
  'auth.userDelete': true,
  'auth.userRevokeRole': true,
  'auth.roleAdd': true,
  'auth.roleDelete': true,
  'auth.roleRevokePermission': true,
};

function isOperatorChange(name: MethodName): name is OperatorChangeName {
  return Object.hasOwn(operatorChanges, name);
}

/** Calls of idempotent methods can always be retried. */
export function isIdempotent(name: MethodName): boolean {
  return !isOperatorChange(name) && !changesStore(name);
}
