import type { MemberInfo, StatusResult } from '@lockstep/client';
import type { Failures } from '@lockstep/client/internal';
import { describeUnhealthy } from '@lockstep/client/internal/base';
import {
  type Answer,
  type CommandDefinition,
  type Context,
  defineCommand,
  describeFailure,
  type HelpPlacement,
  isUnanswered,
  pluralize,
  warn,
  withClient,
} from '../framework/index.ts';

interface EndpointStatus {
  readonly endpoint: string;
  readonly status: StatusResult;
}

/**
 * Defines the `status` command.
 * @param path its name in the examples: `status` or `endpoint status`.
 */
export function statusCommand(path: string, place: HelpPlacement = 'heading'): CommandDefinition {
  return defineCommand({
    usage: 'status',
    summary: 'show the status of each endpoint',
    place,
    description:
      'Prints the status of the member at each endpoint, including its role, revision and key ' +
      'count.',
    options: { '--cluster': 'check every member of the cluster' },
    examples: `lockstep ${path}\nlockstep ${path} --cluster --output table`,
    table: true,
    run: async (context, { cluster }) => statusOf(context, await clusterToCheck(context, cluster)),
  });
}

/** Returns the status of each endpoint that responds, with a nonzero exit code if any does not. */
async function statusOf(context: Context, checked: CheckTargets): Promise<Answer> {
  const { Maintenance } = await import('@lockstep/client');
  let exitCode = 0;
  const requests = [...checked.endpoints, ...checked.unlisted].map(
    async (endpoint): Promise<EndpointStatus | undefined> => {
      try {
        const use = { endpoints: [endpoint] };
        return {
          endpoint,
          status: await withClient(context, (client) => new Maintenance(client).status(), use),
        };
      } catch (error) {
        const failure = describeFailure(error, { endpoints: [endpoint] });
        warn(context.io, failure.message);
        exitCode = failure.exitCode;
        return undefined;
      }
    },
  );
  const rows = (await Promise.all(requests))
    .filter((row) => row !== undefined)
    .filter(({ endpoint, status }) => !isMemberAlias(checked, endpoint, status.header));
  const foreignRows = rows.filter(({ endpoint }) => checked.unlisted.includes(endpoint));
  return {
    json: rows,
    text: () => rows.map(statusLine),
    table: () =>
      rows.length === 0 ? [] : [{ head, rows: rows.map(statusRow) }, ...rows.flatMap(errorLines)],
    warnings: [
      ...foreignRows.map(({ endpoint }) => `${endpoint}: ${foreignEndpointText(checked)}`),
      ...rows.flatMap(peerPortWarnings),
      ...splitBrainWarnings(
        rows.map(({ endpoint, status }) => [endpoint, status.header.clusterId]),
      ),
    ],
    notes: absentNotes(checked),
    exitCode,
  };
}

function peerPortWarnings({ endpoint, status }: EndpointStatus): string[] {
  const { openPeerPort, unverifiedPeerLinks, unreachable } = status;
  if (unverifiedPeerLinks !== undefined) {
    return unverifiedPeerLinks === 0 && unreachable === undefined
      ? [
          `${endpoint}: all peer connections use TLS; once no member needs --peer-allow-plaintext, remove it`,
        ]
      : [
          `${endpoint}: still needs --peer-allow-plaintext; its log names the peers without valid TLS`,
        ];
  }
  if (openPeerPort !== 'exposed') return [];
  return [
    `${endpoint}: anyone who can reach its peer port can act as a member, without credentials; move to peer TLS or, on a private network, give --peer-listen an http:// URL`,
  ];
}

/**
 * Returns a warning if the endpoints belong to different clusters, as happens when members start
 * without `initial-cluster`.
 */
export function splitBrainWarnings(
  ids: readonly (readonly [endpoint: string, clusterId: string])[],
): string[] {
  const clusters = new Map<string, string[]>();
  for (const [endpoint, id] of ids) clusters.getOrInsert(id, []).push(endpoint);
  if (clusters.size < 2) return [];
  const lines = [...clusters].map(
    ([id, endpoints]) => `\n  cluster ${id}: ${endpoints.join(', ')}`,
  );
  return [
    `these endpoints belong to ${clusters.size} separate clusters, which do not share keys or locks; all members of a cluster must have the same --initial-cluster${lines.join('')}`,
  ];
}

export interface CheckTargets {
  readonly endpoints: readonly string[];
  /** The cluster's members. Empty unless the endpoints to check came from the member list. */
  readonly members: readonly (MemberInfo & { readonly endpoint: string | undefined })[];
  /**
   * The given endpoints that respond but are not in the member list, such as members of another
   * cluster.
   */
  readonly unlisted: readonly string[];
  /**
   * The given endpoints that are neither in the member list nor serving, such as removed members.
   */
  readonly absent: readonly string[];
  readonly clusterId?: string | undefined;
}

export interface ResponderIds {
  readonly clusterId: string;
  readonly memberId: string;
}

/**
 * Returns true if an unlisted endpoint is just another address of a listed member, which is checked
 * anyway.
 */
export function isMemberAlias(
  checked: CheckTargets,
  endpoint: string,
  answered: ResponderIds,
): boolean {
  if (!checked.unlisted.includes(endpoint) || answered.clusterId !== checked.clusterId)
    return false;
  return checked.members.some(({ memberId }) => memberId === answered.memberId);
}

export function foreignEndpointText({ members }: CheckTargets): string {
  const names = members.map(({ name, peerAddress }) => name || peerAddress).join(', ');
  return `this endpoint is not part of the cluster formed by ${names}, so your endpoints point to more than one cluster`;
}

/** Returns the given endpoints, and those of all members for `--cluster` and `--discovery-srv`. */
export async function clusterToCheck(context: Context, isCluster = false): Promise<CheckTargets> {
  const hasFixedEndpoints = !context.endpoints.some((endpoint) => endpoint.startsWith('srv:'));
  if (hasFixedEndpoints && !isCluster)
    return { endpoints: context.endpoints, members: [], unlisted: [], absent: [] };
  const { Members } = await import('@lockstep/client');
  const { historyOf } = await import('@lockstep/client/internal');
  const cluster = await withClient(context, async (client) => {
    const list = await new Members(client).list({ serializable: true });
    // Members report addresses without a scheme. All members use the same scheme.
    const scheme = /^[a-z]+:\/\//.exec(client.endpoint ?? '')?.[0] ?? '';
    const members = list.map((member) => ({
      ...member,
      endpoint: member.clientAddress === '' ? undefined : `${scheme}${member.clientAddress}`,
    }));
    const found = members.flatMap(({ endpoint }) => endpoint ?? []);
    // Fall back to the user's endpoints if the list has no addresses, because a gateway hides them.
    const endpoints = found.length > 0 || !hasFixedEndpoints ? found : context.endpoints;
    const listed = new Set(endpoints.map(withoutScheme));
    const unlisted = context.endpoints.filter(
      (endpoint) => !endpoint.startsWith('srv:') && !listed.has(withoutScheme(endpoint)),
    );
    return { endpoints, members, unlisted, absent: [], clusterId: historyOf(client)?.clusterId };
  });
  const kinds = await Promise.all(
    cluster.unlisted.map((one) => classifyEndpoint(context, cluster, one)),
  );
  const only = (kind: EndpointKind) => cluster.unlisted.filter((_, at) => kinds[at] === kind);
  return { ...cluster, unlisted: only('other'), absent: only('absent') };
}

type EndpointKind = 'alias' | 'absent' | 'other';

/** Timeout for probing an endpoint that isn't in the member list. Allows one connection attempt. */
const nonMemberMsMax = 2_000;

async function classifyEndpoint(
  context: Context,
  cluster: CheckTargets,
  endpoint: string,
): Promise<EndpointKind> {
  const { Maintenance } = await import('@lockstep/client');
  const brief = {
    ...context,
    auth: undefined,
    timeoutMs: Math.min(context.timeoutMs, nonMemberMsMax),
  };
  try {
    const use = { endpoints: [endpoint] };
    const { header, leaderId } = await withClient(
      brief,
      (client) => new Maintenance(client).status(),
      use,
    );
    if (isMemberAlias(cluster, endpoint, header)) return 'alias';
    // Treat a leaderless server with this cluster's ID as absent: it is a removed member, which
    // responds briefly each time its service restarts.
    return header.clusterId === cluster.clusterId && leaderId === null ? 'absent' : 'other';
  } catch (error) {
    const { code, failures = [] } = error as { code?: unknown; failures?: Failures };
    // An untrusted or rejected connection still shows that a server is there. It may be another
    // cluster, because `member init` gives each one its own CA.
    const hasResponded = failures.some(
      ([, { fault }]) => fault === 'untrusted' || fault === 'refused',
    );
    return isUnanswered({ code }) && !hasResponded ? 'absent' : 'other';
  }
}

export function absentNotes({ absent }: CheckTargets): string[] {
  return absent.map(
    (endpoint) =>
      `${endpoint} is not serving and is not a started member of this cluster; if it was removed, drop it from your endpoints`,
  );
}

function withoutScheme(endpoint: string): string {
  return endpoint.replace(/^[a-z]+:\/\//, '');
}

const head = [
  'endpoint',
  'name',
  'id',
  'version',
  'cluster version',
  'role',
  'term',
  'log index',
  'applied',
  'revision',
  'keys',
  'watchers',
  'errors',
];

function statusRow({ endpoint, status }: EndpointStatus): string[] {
  return [
    endpoint,
    status.name,
    status.header.memberId,
    status.version,
    clusterVersion(status),
    role(status),
    ...[status.raftTerm, status.raftIndex, status.appliedIndex].map(String),
    ...[status.header.revision, isGateway(status) ? '' : status.keys, status.watchers].map(String),
    String(problemsOf(status).length || ''),
  ];
}

/** Returns the member's errors, starting with the verdict that `health` reports. */
function problemsOf({ unhealthy, errors }: StatusResult): readonly string[] {
  if (unhealthy === undefined) return errors;
  const verdict = describeUnhealthy(unhealthy);
  return [`unhealthy: ${verdict}`, ...errors.filter((error) => error !== verdict)];
}

/**
 * Returns a member's errors as lines below the table. In a cell they would widen the table, or be
 * cut off on a terminal.
 */
function errorLines({ endpoint, status }: EndpointStatus): string[] {
  return problemsOf(status).map((error) => `${status.name || endpoint}: ${error}`);
}

function statusLine({ endpoint, status }: EndpointStatus): string {
  const { name, version, raftTerm, raftIndex, appliedIndex, keys, header } = status;
  const parts = [
    `${endpoint}: ${name} (id ${header.memberId})`,
    role(status),
    `version ${version}`,
    `cluster version ${clusterVersion(status)}`,
    `term ${raftTerm}`,
    `log ${raftIndex}, applied ${appliedIndex}`,
    `revision ${header.revision}`,
    isGateway(status) ? 'keys not counted' : pluralize(keys, 'key'),
    ...problemsOf(status),
  ];
  return parts.join(', ');
}

/**
 * Formats the cluster version, followed by the highest one that the member supports if that is
 * higher. Members that don't report a version support only version 1.
 */
function clusterVersion({
  clusterVersion: now = 1,
  clusterVersions,
}: Partial<StatusResult>): string {
  const { highest } = clusterVersions ?? { highest: now };
  return highest > now ? `${now} (supports ${highest})` : String(now);
}

function isGateway(status: StatusResult): boolean {
  return status.clusterVersion === 0;
}

function role({ isLeader, isLearner, leaderId }: StatusResult): string {
  if (isLeader) return 'leader';
  if (isLearner) return 'learner';
  return leaderId === null ? 'no leader' : 'follower';
}
