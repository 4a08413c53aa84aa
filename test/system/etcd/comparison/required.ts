import { errorTable } from '@lockstep/client/internal/protocol';
import { sequences } from './sequences.ts';

const forms = [
  'one key',
  'from a key to another',
  'a prefix',
  'from a key',
  'everything',
  'end before start',
];
const rangeOptions = [
  'limit',
  'revision',
  'serializable',
  'keysOnly',
  'countOnly',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
];

function errors(method: string, ...names: readonly (keyof typeof errorTable)[]): string[] {
  return names.map((name) => `error ${method}: ${errorTable[name].grpc} ${errorTable[name].text}`);
}

/** Returns each name for a call and for an operation in a transaction. */
function alsoInTxn(...names: readonly string[]): string[] {
  return names.flatMap((name) => [name, `in a Txn: ${name}`]);
}

const calls = [
  'Range',
  'Put',
  'DeleteRange',
  'Txn',
  'Compact',
  ...['Grant', 'Revoke', 'KeepAlive', 'TimeToLive', 'Leases'].map((name) => `Lease${name}`),
  'Lock',
  'Unlock',
  'Campaign',
  'Leader',
  'Proclaim',
  'Resign',
  'Alarm',
];

const operations = [
  ...forms.flatMap((form) => [`Range of ${form}`, `DeleteRange of ${form}`]),
  ...alsoInTxn(...rangeOptions.map((option) => `Range with ${option}`)),
  ...['VERSION', 'CREATE', 'MOD', 'VALUE'].flatMap((target) =>
    ['NONE', 'ASCEND', 'DESCEND'].map((order) => `Range sorted by ${target} ${order}`),
  ),
  'Range sorted by KEY ASCEND',
  'Range sorted by KEY DESCEND',
  'Range returns several pairs',
  ...alsoInTxn('Range returns more'),
  ...alsoInTxn(
    ...['lease', 'prevKv', 'ignoreValue', 'ignoreLease'].map((option) => `Put with ${option}`),
    'Put returns prevKv',
    'DeleteRange returns prevKvs',
    'DeleteRange of nothing',
    'Txn returns succeeded',
    'Txn fails',
  ),
  ...['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE'].flatMap((target) =>
    ['EQUAL', 'NOT_EQUAL', 'LESS', 'GREATER'].map((result) => `compare ${target} ${result}`),
  ),
  'compare over a range',
  ...[1, 2, 3].map((depth) => `Txn of depth ${depth}`),
  'Txn with the most operations',
];

const leases = [
  'LeaseKeepAlive of no lease',
  'LeaseTimeToLive of no lease',
  'LeaseTimeToLive with keys',
  'LeaseGrant with a TTL that is too short',
  'LeaseGrant with the longest TTL',
];

const watches = [
  ...['open', 'refused', 'too late'].map((how) => `create that is ${how}`),
  ...forms.slice(0, -1).map((form) => `create of ${form}`),
  ...['startRevision', 'prevKv', 'progressNotify', 'fragment', 'NOPUT', 'NODELETE'].map(
    (option) => `create with ${option}`,
  ),
  ...['server', 'client'].map((side) => `id chosen by the ${side}`),
  'cancel of no watch',
  'cancel of a watch',
  'progress request',
  'request of no kind',
  ...['put', 'delete'].flatMap((type) => [
    `event of a ${type}`,
    `event of a ${type} with the pair before`,
  ]),
  'revision of several events',
].map((name) => `watch: ${name}`);

export const requiredReach: readonly string[] = [
  ...calls.map((name) => `call ${name}`),
  ...operations,
  ...leases,
  ...watches,
  ...Object.keys(sequences)
    .filter((name) => !name.startsWith('unknown sort orders'))
    .map((name) => `sequence ${name}`),
  ...['Range', 'Compact', 'Txn', 'Put', 'LeaseKeepAlive'].flatMap((name) => [
    `negative numbers in ${name}`,
    `the largest number in ${name}`,
  ]),
  ...['Range', 'Txn', 'Compact'].flatMap((name) => errors(name, 'compacted', 'future_revision')),
  ...['Range', 'Put', 'DeleteRange', 'Txn'].flatMap((name) => errors(name, 'empty_key')),
  ...['Put', 'Txn'].flatMap((name) =>
    errors(name, 'value_provided', 'lease_provided', 'key_not_found', 'lease_not_found'),
  ),
  ...errors('Txn', 'too_many_operations', 'duplicate_key'),
  ...errors('LeaseRevoke', 'lease_not_found'),
  ...errors('LeaseGrant', 'lease_exists', 'lease_ttl_too_large'),
];
