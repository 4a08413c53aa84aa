import { Maintenance, Members, type StatusResult } from '@lockstep/client';
import { counted, json, lines } from '../output/format.ts';
import { table } from '../output/table.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { describeFailure } from '../shell/failure.ts';
import { print, warn } from '../shell/io.ts';

export interface StatusOptions {
  readonly cluster?: boolean;
}

interface Row {
  readonly endpoint: string;
  readonly status: StatusResult;
}

/** `status`: fails if an endpoint does not answer, but prints all others. */
export async function status(context: Context, options: StatusOptions): Promise<number> {
  const { io, output } = context;
  const endpoints = await endpointsToCheck(context, options);
  let exitCode = 0;
  const requests = endpoints.map(async (endpoint): Promise<Row | undefined> => {
    try {
      const use = { endpoints: [endpoint] };
      return {
        endpoint,
        status: await withClient(context, (client) => new Maintenance(client).status(), use),
      };
    } catch (error) {
      const failure = describeFailure(error, { endpoints: [endpoint] });
      warn(io, failure.message);
      exitCode = failure.exitCode;
      return undefined;
    }
  });
  const rows = (await Promise.all(requests)).filter((row) => row !== undefined);
  if (output === 'json') await print(io, json(rows));
  else if (output === 'table' && rows.length > 0) {
    await print(io, await table(io, heading, rows.map(cells)));
    await print(io, lines(rows.flatMap(errorLines)));
  } else for (const row of rows) await print(io, `${sentence(row)}\n`);
  return exitCode;
}

/** Returns the given endpoints, or those of all members for `--cluster` and `--discovery-srv`. */
export async function endpointsToCheck(
  context: Context,
  options: StatusOptions,
): Promise<readonly string[]> {
  const isKnown = !context.endpoints.some((endpoint) => endpoint.startsWith('srv:'));
  if (isKnown && options.cluster !== true) return context.endpoints;
  return withClient(context, async (client) => {
    const members = await new Members(client).list({ serializable: true });
    // Members report addresses without a scheme. All members use the same scheme.
    const scheme = /^[a-z]+:\/\//.exec(client.endpoint ?? '')?.[0] ?? '';
    const found = members
      .map(({ clientAddress }) => clientAddress)
      .filter((address) => address !== '')
      .map((address) => `${scheme}${address}`);
    // A gateway hides the addresses of its members.
    return found.length > 0 || !isKnown ? found : context.endpoints;
  });
}

const heading = [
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

function cells({ endpoint, status }: Row): string[] {
  return [
    endpoint,
    status.name,
    status.header.memberId,
    status.version,
    clusterVersion(status),
    role(status),
    ...[status.raftTerm, status.raftIndex, status.appliedIndex].map(String),
    ...[status.header.revision, status.keys, status.watchers].map(String),
    status.errors.length === 0 ? '' : String(status.errors.length),
  ];
}

/** Errors are sentences. In a cell they would widen the table, or be cut off on a terminal. */
function errorLines({ endpoint, status }: Row): string[] {
  return status.errors.map((error) => `${status.name || endpoint}: ${error}`);
}

function sentence({ endpoint, status }: Row): string {
  const { name, version, raftTerm, raftIndex, appliedIndex, keys, header } = status;
  const parts = [
    `${endpoint}: ${name} (id ${header.memberId})`,
    role(status),
    `version ${version}`,
    `cluster version ${clusterVersion(status)}`,
    `term ${raftTerm}`,
    `log ${raftIndex}, applied ${appliedIndex}`,
    `revision ${header.revision}`,
    counted(keys, 'key'),
    ...status.errors,
  ];
  return parts.join(', ');
}

/** Adds the highest version that the member supports, if it is higher. Members without the field only support version 1. */
function clusterVersion({
  clusterVersion: now = 1,
  clusterVersions,
}: Partial<StatusResult>): string {
  const { highest } = clusterVersions ?? { highest: now };
  return highest > now ? `${now} (knows ${highest})` : String(now);
}

function role({ isLeader, isLearner, leaderId }: StatusResult): string {
  if (isLeader) return 'leader';
  if (isLearner) return 'learner';
  return leaderId === null ? 'no leader' : 'follower';
}
