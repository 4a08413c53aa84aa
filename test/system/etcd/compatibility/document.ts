import type { DescMethod, DescService } from '@bufbuild/protobuf';
import {
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
  Watch,
} from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { Election } from '../../../../server/src/etcd/gen/v3election_pb.ts';
import { Lock } from '../../../../server/src/etcd/gen/v3lock_pb.ts';
import { allowedDifferences } from '../comparison/allowed.ts';
import { clientNotes, clients, exceptions, generalBehavior, streamEndings } from './table.ts';

export const services: readonly DescService[] = [
  KV,
  Watch,
  Lease,
  Cluster,
  Maintenance,
  Auth,
  Lock,
  Election,
];

export const nameOf = ({ parent, name }: DescMethod): string => `${parent.name}.${name}`;

/** Returns the fields of a request, including the fields of messages in a `oneof`. */
function optionsOf(method: DescMethod): { readonly name: string; readonly key: string }[] {
  const fields = method.input.fields.flatMap((field) =>
    field.oneof !== undefined && field.fieldKind === 'message'
      ? field.message.fields.map(({ name }) => `${field.name}.${name}`)
      : [field.name],
  );
  return fields.map((name) => ({ name, key: `${nameOf(method)} ${name}` }));
}

export function knownNames(): Set<string> {
  const methods = services.flatMap(({ methods }) => methods);
  return new Set(
    methods.flatMap((method) => [nameOf(method), ...optionsOf(method).map(({ key }) => key)]),
  );
}

function statusOf(key: string): string {
  const exception = exceptions[key];
  return exception === undefined ? 'same' : `${exception.status} (${exception.how})`;
}

function rowsOf(method: DescMethod): string[] {
  const name = nameOf(method);
  const own = `| \`${name}\` | | ${statusOf(name)} |`;
  if (exceptions[name]?.status === 'absent') return [own];
  const options = optionsOf(method).map(
    (option) => `| | \`${option.name}\` | ${statusOf(option.key)} |`,
  );
  return [own, ...options];
}

export function documentText(): string {
  const head = '| Call | Option | Support |\n| --- | --- | --- |';
  const sections = services.map(({ name, methods }) =>
    [`## ${name}`, '', head, ...methods.flatMap(rowsOf), ''].join('\n'),
  );
  const allowed = allowedDifferences.map(
    ({ name, reason, onlyIn34 }) => `- **${name}**${onlyIn34 ? ' (3.4 only)' : ''}: ${reason}`,
  );
  return [
    '# etcd API compatibility',
    '',
    "This page lists every call in etcd's v3 gRPC API, along with its options. The *Support* column has one of three values:",
    '',
    '- *same*: Lockstep behaves like etcd 3.6.',
    '- *differs*: Lockstep behaves differently, as described in parentheses.',
    '- *absent*: Lockstep does not support the feature. Details follow in parentheses.',
    '',
    'The test suite verifies this page against a running Lockstep member. In addition, `npm run compare` sends the same requests to',
    'Lockstep and etcd and compares all responses and watch events.',
    '',
    ...sections,
    '## General behavior',
    '',
    '| Behavior | Support |',
    '| --- | --- |',
    ...generalBehavior.map(([what, status]) => `| ${what} | ${status} |`),
    '',
    '## When a stream ends',
    '',
    "After `Unavailable`, etcd's Go client and npm's `etcd3` resume their watches and lease renewals, on another member if they have one.",
    '',
    '| Situation | Watches and lease renewals |',
    '| --- | --- |',
    ...streamEndings.map(([situation, outcome]) => `| ${situation} | ${outcome} |`),
    '',
    "As with etcd, a watch can't be resumed if the last revision that it received has been compacted, so request progress notifications for keys that rarely change. Python's `etcd3` never resumes a watch: its callback receives the error, and must create the watch again.",
    '',
    '## Tested clients',
    '',
    'The test suite runs these clients unmodified. Except for the Go client, the expected results were verified against a real etcd server.',
    '',
    '| Client | Version | API | Tested features | Differences |',
    '| --- | --- | --- | --- | --- |',
    ...clients.map(
      ({ name, version, api, features, differences }) =>
        `| ${name} | ${version} | ${api} | ${features} | ${differences} |`,
    ),
    '',
    ...clientNotes.map((note) => `- ${note}`),
    '',
    '## Allowed differences in the comparison',
    '',
    "`npm run compare` compares Lockstep with Debian's etcd 3.4 and allows the differences below. In the cases marked *3.4 only*, Lockstep behaves like etcd 3.6.",
    '',
    ...allowed,
    '',
  ].join('\n');
}
