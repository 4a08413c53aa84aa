import type {
  AuthChangeResult,
  AuthStatusResult,
  GrantPermissionParams,
  LoginParams,
  LoginResult,
  PasswordParams,
  RevokePermissionParams,
  RoleGetResult,
  RoleListResult,
  RoleParams,
  UserAddParams,
  UserGetResult,
  UserListResult,
  UserParams,
  UserRoleParams,
} from './auth-model.ts';
import type {
  ClientsParams,
  ClientsResult,
  ReadersParams,
  ReadersResult,
  WatchReportParams,
} from './client-model.ts';
import type {
  HistoryParams,
  HistoryResult,
  RecallParams,
  RecallResult,
} from './key-history-model.ts';
import type {
  CountQueueParams,
  CountQueueResult,
  PutTurn,
  TurnOption,
  WatchTurnParams,
  WatchTurnResult,
} from './lock-queue-model.ts';
import type {
  AlarmArmParams,
  AlarmArmResult,
  AlarmDisarmParams,
  AlarmDisarmResult,
  AlarmListResult,
  ClientRegisterResult,
  CompactParams,
  CompactResult,
  DefragmentResult,
  DeleteRangeParams,
  DeleteRangeResult,
  EraseResult,
  HashKvParams,
  HashKvResult,
  HashResult,
  Header,
  KeySelector,
  LeaseGrantParams,
  LeaseGrantResult,
  LeaseKeepAliveParams,
  LeaseKeepAliveResult,
  LeaseListResult,
  LeaseRevokeParams,
  LeaseRevokeResult,
  LeaseTimeToLiveParams,
  LeaseTimeToLiveResult,
  MemberAddParams,
  MemberAddResult,
  MemberChangeResult,
  MemberListParams,
  MemberListResult,
  MemberPromoteParams,
  MemberRemoveParams,
  MemberReplaceParams,
  MemberUpdateParams,
  MoveLeaderParams,
  MoveLeaderResult,
  PutParams,
  PutResult,
  RangeParams,
  RangeResult,
  ScanParams,
  ScanResult,
  StatusResult,
  TxnParams,
  TxnResult,
} from './model.ts';
import type { LimitsResult } from './request-limits.ts';
import type { RequestRatesResult } from './request-rate-model.ts';
import type { ShapeParams, ShapeResult } from './shape-model.ts';
import type { UsageParams, UsageResult } from './usage-model.ts';
import type {
  WatchCancelParams,
  WatchCancelResult,
  WatchCreateParams,
  WatchCreateResult,
  WatchCreditParams,
  WatchCreditResult,
  WatchProgressResult,
} from './watch-model.ts';

/** Makes `kv.deleteRange` announce the release of a lock before it commits [W-48]. */
interface HandoffOption {
  /** The latest revision that the holder has seen. */
  readonly handoffAfter?: number | undefined;
}

/**
 * All methods, called by name over WebSocket and as `POST /v1/<name>` over HTTP. Methods with
 * `changes` are not idempotent.
 */
export interface Methods {
  'kv.range': { params: RangeParams; result: RangeResult };
  'kv.put': {
    params: PutParams & TurnOption;
    result: PutResult & PutTurn;
    changes: true;
  };
  'kv.deleteRange': {
    params: DeleteRangeParams & HandoffOption;
    result: DeleteRangeResult;
    changes: true;
  };
  'kv.scan': { params: ScanParams; result: ScanResult };
  'kv.countQueue': { params: CountQueueParams; result: CountQueueResult };
  'kv.history': { params: HistoryParams; result: HistoryResult };
  'kv.recall': { params: RecallParams; result: RecallResult };
  'kv.shape': { params: ShapeParams; result: ShapeResult };
  'kv.txn': { params: TxnParams; result: TxnResult; changes: true };
  'kv.compact': { params: CompactParams; result: CompactResult; changes: true };
  'lease.grant': { params: LeaseGrantParams; result: LeaseGrantResult; changes: true };
  'lease.revoke': { params: LeaseRevokeParams; result: LeaseRevokeResult; changes: true };
  'lease.keepAlive': { params: LeaseKeepAliveParams; result: LeaseKeepAliveResult };
  'lease.timeToLive': { params: LeaseTimeToLiveParams; result: LeaseTimeToLiveResult };
  'lease.list': { params: Record<string, never>; result: LeaseListResult };
  'client.register': { params: Record<string, never>; result: ClientRegisterResult };
  'watch.create': { params: WatchCreateParams; result: WatchCreateResult };
  'watch.cancel': { params: WatchCancelParams; result: WatchCancelResult };
  'watch.credit': { params: WatchCreditParams; result: WatchCreditResult; changes: true };
  'watch.progress': { params: Record<string, never>; result: WatchProgressResult };
  'watch.turn': { params: WatchTurnParams; result: WatchTurnResult };
  'watch.report': { params: WatchReportParams; result: { readonly header: Header } };
  'cluster.clients': { params: ClientsParams; result: ClientsResult };
  'cluster.readers': { params: ReadersParams; result: ReadersResult };
  'cluster.members': { params: MemberListParams; result: MemberListResult };
  'cluster.memberAdd': { params: MemberAddParams; result: MemberAddResult; changes: true };
  'cluster.memberRemove': { params: MemberRemoveParams; result: MemberChangeResult; changes: true };
  'cluster.memberUpdate': { params: MemberUpdateParams; result: MemberChangeResult; changes: true };
  'cluster.memberPromote': {
    params: MemberPromoteParams;
    result: MemberChangeResult;
    changes: true;
  };
  'cluster.memberReplace': { params: MemberReplaceParams; result: MemberAddResult; changes: true };
  'maintenance.status': { params: Record<string, never>; result: StatusResult };
  'maintenance.requestRates': { params: Record<string, never>; result: RequestRatesResult };
  'maintenance.limits': { params: Record<string, never>; result: LimitsResult };
  'maintenance.moveLeader': { params: MoveLeaderParams; result: MoveLeaderResult; changes: true };
  'maintenance.alarms': { params: Record<string, never>; result: AlarmListResult };
  'maintenance.disarm': { params: AlarmDisarmParams; result: AlarmDisarmResult };
  'maintenance.arm': { params: AlarmArmParams; result: AlarmArmResult };
  'maintenance.hash': { params: Record<string, never>; result: HashResult };
  'maintenance.hashKv': { params: HashKvParams; result: HashKvResult };
  'maintenance.defragment': { params: Record<string, never>; result: DefragmentResult };
  'maintenance.erase': { params: KeySelector; result: EraseResult };
  'maintenance.usage': { params: UsageParams; result: UsageResult };
  'maintenance.confirmSnapshot': {
    params: Record<string, never>;
    result: { readonly header: Header };
  };
  'auth.status': { params: Record<string, never>; result: AuthStatusResult };
  'auth.enable': { params: Record<string, never>; result: AuthChangeResult };
  'auth.disable': { params: Record<string, never>; result: AuthChangeResult };
  'auth.login': { params: LoginParams; result: LoginResult };
  'auth.userAdd': { params: UserAddParams; result: AuthChangeResult; changes: true };
  'auth.userDelete': { params: UserParams; result: AuthChangeResult; changes: true };
  'auth.userChangePassword': { params: PasswordParams; result: AuthChangeResult };
  'auth.userGrantRole': { params: UserRoleParams; result: AuthChangeResult };
  'auth.userRevokeRole': { params: UserRoleParams; result: AuthChangeResult; changes: true };
  'auth.userGet': { params: UserParams; result: UserGetResult };
  'auth.userList': { params: Record<string, never>; result: UserListResult };
  'auth.roleAdd': { params: RoleParams; result: AuthChangeResult; changes: true };
  'auth.roleDelete': { params: RoleParams; result: AuthChangeResult; changes: true };
  'auth.roleGrantPermission': { params: GrantPermissionParams; result: AuthChangeResult };
  'auth.roleRevokePermission': {
    params: RevokePermissionParams;
    result: AuthChangeResult;
    changes: true;
  };
  'auth.roleGet': { params: RoleParams; result: RoleGetResult };
  'auth.roleList': { params: Record<string, never>; result: RoleListResult };
}

export type MethodName = keyof Methods;
export type ParamsOf<Name extends MethodName> = Methods[Name]['params'];
export type ResultOf<Name extends MethodName> = Methods[Name]['result'];

/** Methods that work only over WebSocket; all others work the same in every API. */
export type ConnectionMethodName =
  | 'watch.create'
  | 'watch.cancel'
  | 'watch.credit'
  | 'watch.progress'
  | 'watch.turn'
  | 'watch.report';
export type UnaryMethodName = Exclude<MethodName, ConnectionMethodName>;

type ChangingMethodName = {
  [Name in MethodName]: Methods[Name] extends { changes: true } ? Name : never;
}[MethodName];
type TakesOnce<Name extends MethodName> = 'once' extends keyof ParamsOf<Name> ? true : false;

/**
 * Non-idempotent methods for operators. They have a list of their own, which the client's browser
 * bundle leaves out.
 */
export type OperatorChangeName = Extract<
  ChangingMethodName,
  `${'cluster' | 'maintenance' | 'auth'}.${string}`
>;

/**
 * Maps each non-idempotent client method to whether it accepts {@link Once}, the exactly-once
 * parameter.
 */
const writeMethods: {
  readonly [Name in Exclude<ChangingMethodName, OperatorChangeName>]: TakesOnce<Name>;
} = {
  'kv.put': true,
  'kv.deleteRange': true,
  'kv.txn': true,
  'kv.compact': true,
  'lease.grant': true,
  'lease.revoke': true,
  'watch.credit': false,
};
const takesOnce: { readonly [Name in MethodName]?: boolean } = writeMethods;

/** Returns true if the method is not idempotent, so that retrying a call is not always safe. */
export function changesStore(name: Exclude<MethodName, OperatorChangeName>): boolean {
  return takesOnce[name] !== undefined;
}

/**
 * Returns true if the method accepts a request number ({@link Once}) for exactly-once execution.
 */
export function isNumbered(name: MethodName): boolean {
  return takesOnce[name] === true;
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

export function isUnaryMethodName(name: MethodName): name is UnaryMethodName {
  return !name.startsWith('watch.');
}
