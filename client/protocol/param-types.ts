/** The parameters of each method and their types, used by `params.ts` for validation. */

import type { TurnRule } from './lock-queue-model.ts';
import type { MethodName, ParamsOf } from './methods.ts';
import type { Compare, KeySelector, Once, TxnOperation } from './model.ts';

/** The types of parameters, with their descriptions for error messages. */
export const kinds = {
  bytes: 'a string, or {"base64": "..."} for bytes that are not UTF-8',
  count: 'a whole number, 0 or greater',
  flag: 'true or false',
  text: 'a string',
  texts: 'a list of strings',
  permission: 'read, write or readwrite',
  id: 'a decimal number in a string, as in "42"',
  address: 'a host:port address, as in "10.0.0.4:2380"',
  leaseId: 'a 64-bit number in a string, as in "42"',
  sortOrder: 'none, ascend or descend',
  sortTarget: 'key, version, create, mod or value',
  compareTarget: 'version, create, mod, value or lease',
  compareOperator: '=, !=, < or >',
  operand: 'a whole number, a string, or {"base64": "..."}',
  alarm: 'nospace or corrupt',
  once: '{"clientId": "...", "sequence": 1, "ackedBelow": 1}',
  turn: '{"queues": ["nightly/"], "kind": "mutex"}',
  prefixes: 'a list of one or two prefixes that end with "/"',
  selectors: 'a list of {"key"}, {"key", "rangeEnd"} or {"prefix"}',
  compares: 'a list of {"key", "target", "operator", "operand"}',
  operations: 'a list of {"range"}, {"put"}, {"deleteRange"} or {"txn"}',
  range: 'the params of kv.range',
  put: 'the params of kv.put',
  deleteRange: 'the params of kv.deleteRange',
  txn: 'the params of kv.txn',
} as const;

export type Kind = keyof typeof kinds;

export const choices: { readonly [Name in Kind]?: readonly string[] } = {
  sortOrder: ['none', 'ascend', 'descend'],
  sortTarget: ['key', 'version', 'create', 'mod', 'value'],
  compareTarget: ['version', 'create', 'mod', 'value', 'lease'],
  compareOperator: ['=', '!=', '<', '>'],
  alarm: ['nospace', 'corrupt'],
  permission: ['read', 'write', 'readwrite'],
};

export interface Field<Required extends boolean = boolean> {
  readonly kind: Kind;
  readonly required: Required;
}

/**
 * Lets the compiler check that each table has the same fields as its type in the model, and the
 * same required fields.
 */
type FieldsOf<Params> = {
  readonly [Name in keyof Params]-?: Field<
    Record<never, never> extends Pick<Params, Name> ? false : true
  >;
};

const required = (kind: Kind): Field<true> => ({ kind, required: true });
const optional = (kind: Kind): Field<false> => ({ kind, required: false });

const selector: FieldsOf<KeySelector> = {
  key: optional('bytes'),
  rangeEnd: optional('bytes'),
  prefix: optional('bytes'),
};
const once = { once: optional('once') };

const methods: {
  readonly [Name in MethodName]: FieldsOf<
    ParamsOf<Name> extends Record<string, never> ? unknown : ParamsOf<Name>
  >;
} = {
  'kv.range': {
    ...selector,
    limit: optional('count'),
    revision: optional('count'),
    serializable: optional('flag'),
    keysOnly: optional('flag'),
    countOnly: optional('flag'),
    minRevision: optional('count'),
    sortOrder: optional('sortOrder'),
    sortTarget: optional('sortTarget'),
    minModRevision: optional('count'),
    maxModRevision: optional('count'),
    minCreateRevision: optional('count'),
    maxCreateRevision: optional('count'),
  },
  'kv.put': {
    key: required('bytes'),
    value: optional('bytes'),
    lease: optional('leaseId'),
    prevKv: optional('flag'),
    ignoreValue: optional('flag'),
    ignoreLease: optional('flag'),
    turn: optional('turn'),
    handoff: optional('flag'),
    ...once,
  },
  'kv.deleteRange': {
    ...selector,
    prevKv: optional('flag'),
    handoffAfter: optional('count'),
    ...once,
  },
  'kv.scan': {
    ...selector,
    after: optional('bytes'),
    revision: optional('count'),
    limit: optional('count'),
    keysOnly: optional('flag'),
    queueOnly: optional('flag'),
    serializable: optional('flag'),
    minRevision: optional('count'),
  },
  'kv.countQueue': { turn: required('turn'), createRevision: optional('count') },
  'kv.history': {
    ...selector,
    revision: optional('count'),
    after: optional('bytes'),
    limit: optional('count'),
    keysOnly: optional('flag'),
  },
  'kv.recall': {
    ...selector,
    revision: optional('count'),
    time: optional('count'),
    after: optional('bytes'),
  },
  'kv.shape': { folder: required('text'), revision: optional('count'), time: optional('count') },
  'kv.txn': {
    compare: optional('compares'),
    success: optional('operations'),
    failure: optional('operations'),
    large: optional('flag'),
    ...once,
  },
  'kv.compact': {
    revision: required('count'),
    physical: optional('flag'),
    advance: optional('flag'),
    ...once,
  },
  'lease.grant': { ttl: required('count'), id: optional('leaseId'), ...once },
  'lease.revoke': { id: required('leaseId'), ...once },
  'lease.keepAlive': { id: required('leaseId') },
  'lease.timeToLive': { id: required('leaseId'), keys: optional('flag') },
  'lease.list': {},
  'client.register': {},
  'watch.create': {
    ...selector,
    ranges: optional('selectors'),
    startRevision: optional('count'),
    watchId: optional('count'),
    prevKv: optional('flag'),
    noPut: optional('flag'),
    noDelete: optional('flag'),
    keysOnly: optional('flag'),
    progressNotify: optional('flag'),
    fragment: optional('flag'),
    credits: optional('count'),
    minRevision: optional('count'),
  },
  'watch.cancel': { watchId: required('count') },
  'watch.credit': { watchId: required('count'), credits: required('count') },
  'watch.progress': {},
  'watch.turn': {
    key: required('bytes'),
    createRevision: required('count'),
    turn: required('turn'),
    handoff: optional('flag'),
  },
  'watch.report': {
    readerId: required('count'),
    folders: required('texts'),
    revision: required('count'),
    seenRevision: required('count'),
    staleReason: optional('text'),
    rejectedKeys: optional('texts'),
  },
  'cluster.clients': { limit: optional('count') },
  'cluster.readers': { folder: required('text') },
  'cluster.members': { linearizable: optional('flag') },
  'cluster.memberAdd': { peerAddress: required('address'), learner: optional('flag') },
  'cluster.memberRemove': { memberId: required('id') },
  'cluster.memberUpdate': { memberId: required('id'), peerAddress: required('address') },
  'cluster.memberPromote': { memberId: required('id') },
  'cluster.memberReplace': { memberId: required('id'), peerAddress: required('address') },
  'maintenance.status': {},
  'maintenance.requestRates': {},
  'maintenance.limits': {},
  'maintenance.moveLeader': { targetId: required('id') },
  'maintenance.alarms': {},
  'maintenance.disarm': { memberId: optional('id'), alarm: optional('alarm') },
  'maintenance.arm': { memberId: required('id'), alarm: required('alarm') },
  'maintenance.hash': {},
  'maintenance.hashKv': { revision: optional('count') },
  'maintenance.defragment': {},
  'maintenance.confirmSnapshot': {},
  'maintenance.erase': selector,
  'maintenance.usage': { under: optional('bytes') },
  'auth.status': {},
  'auth.enable': {},
  'auth.disable': {},
  'auth.login': { name: optional('text'), password: optional('text'), token: optional('text') },
  'auth.userAdd': {
    name: required('text'),
    password: optional('text'),
    passwordHash: optional('text'),
    noPassword: optional('flag'),
  },
  'auth.userDelete': { name: required('text') },
  'auth.userChangePassword': {
    name: required('text'),
    password: optional('text'),
    passwordHash: optional('text'),
  },
  'auth.userGrantRole': { name: required('text'), role: required('text') },
  'auth.userRevokeRole': { name: required('text'), role: required('text') },
  'auth.userGet': { name: required('text') },
  'auth.userList': {},
  'auth.roleAdd': { role: required('text') },
  'auth.roleDelete': { role: required('text') },
  'auth.roleGrantPermission': {
    ...selector,
    role: required('text'),
    permission: required('permission'),
  },
  'auth.roleRevokePermission': { ...selector, role: required('text') },
  'auth.roleGet': { role: required('text') },
  'auth.roleList': {},
};

const onceFields: FieldsOf<Once> = {
  clientId: required('id'),
  sequence: required('count'),
  ackedBelow: required('count'),
};

const turnFields: FieldsOf<TurnRule> = {
  queues: required('prefixes'),
  kind: required('text'),
  clearedBy: optional('text'),
};

const compareFields: FieldsOf<Compare> = {
  ...selector,
  target: required('compareTarget'),
  operator: required('compareOperator'),
  operand: required('operand'),
};

const operationFields: FieldsOf<TxnOperation> = {
  range: optional('range'),
  put: optional('put'),
  deleteRange: optional('deleteRange'),
  txn: optional('txn'),
};

export class FieldTable {
  /** The name of the enclosing object, for error messages. */
  readonly owner: string;
  readonly fields: ReadonlyMap<string, Field>;
  readonly names: readonly string[];
  readonly required: readonly string[];

  constructor(owner: string, fields: Readonly<Record<string, Field>>) {
    this.owner = owner;
    this.fields = new Map(Object.entries(fields));
    this.names = Object.keys(fields);
    this.required = this.names.filter((name) => fields[name]?.required);
  }
}

export const methodTables: ReadonlyMap<string, FieldTable> = new Map(
  Object.entries(methods).map(([method, fields]) => [method, new FieldTable(method, fields)]),
);

const { once: _once, turn: _turn, handoff: _handoff, ...nestedPut } = methods['kv.put'];
const {
  once: _deleteOnce,
  handoffAfter: _handoffAfter,
  ...nestedDelete
} = methods['kv.deleteRange'];
const { once: _txnOnce, large: _large, ...nestedTxn } = methods['kv.txn'];
const { minRevision: _, ...nestedRange } = methods['kv.range'];

/**
 * The field tables for nested objects, which omit the fields that are valid only at the top level.
 */
export const nestedTables = {
  once: new FieldTable('once', onceFields),
  turn: new FieldTable('turn', turnFields),
  selectors: new FieldTable('a range', selector),
  compares: new FieldTable('a condition', compareFields),
  operations: new FieldTable('an operation', operationFields),
  range: new FieldTable('range', nestedRange),
  put: new FieldTable('put', nestedPut),
  deleteRange: new FieldTable('deleteRange', nestedDelete),
  txn: new FieldTable('txn', nestedTxn),
} as const satisfies { readonly [Name in Kind]?: FieldTable };
