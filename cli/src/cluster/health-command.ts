import type { Client, MemberInfo, StatusResult } from '@lockstep/client';
import {
  type Answer,
  type CommandDefinition,
  type Context,
  colorsOf,
  defineCommand,
  describeFailure,
  exitCodes,
  type Io,
  UsageError,
  withClient,
} from '../framework/index.ts';
import {
  absentNotes,
  type CheckTargets,
  clusterToCheck,
  foreignEndpointText,
  isMemberAlias,
  type ResponderIds,
  splitBrainWarnings,
} from './status-command.ts';

interface HealthResult {
  readonly endpoint: string;
  readonly healthy: boolean;
  readonly tookMs: number;
  readonly reason: string;
}

interface Target {
  readonly endpoint: string;
  /** The member that should respond there, if the endpoint came from the member list. */
  readonly member?: MemberInfo | undefined;
}

interface Probe extends Pick<Target, 'member'> {
  readonly finding: HealthResult;
  /** Identifies the member that responded. */
  readonly header: ResponderIds | undefined;
}

/**
 * Defines the `health` command.
 * @param path its name in the examples: `health` or `endpoint health`.
 */
export function healthCommand(path: string): CommandDefinition {
  return defineCommand({
    usage: 'health',
    summary: 'check the health of each endpoint',
    description:
      'Sends a linearizable read, which requires a quorum, to each endpoint. Exits with 0 if ' +
      'every read succeeds, and no member reports that it is unhealthy or has detected a split brain.',
    options: {
      '--cluster': 'check every member of the cluster',
      '--alive':
        'liveness check: only test whether the service in this container responds (needs no endpoint, certificate or user)',
    },
    examples: `lockstep ${path}\nlockstep ${path} --cluster`,
    table: true,
    async run(context, { cluster, alive }) {
      if (alive && cluster) throw new UsageError('--alive and --cluster cannot be used together');
      if (alive) return checkLiveness(context);
      const checked = await clusterToCheck(context, cluster);
      const probing = targetsOf(checked).map((target) => probe(context, target));
      const probes = (await Promise.all(probing)).filter(
        ({ finding, header }) =>
          header === undefined ||
          !finding.healthy ||
          !isMemberAlias(checked, finding.endpoint, header),
      );
      const findings = [...checkResponders(probes, checked), ...hiddenMemberFaults(checked)];
      const ids = probes.flatMap(({ finding, header }) =>
        header === undefined ? [] : [[finding.endpoint, header.clusterId] as const],
      );
      return {
        json: findings,
        text: findings.map((finding) => healthLine(context.io, finding)),
        table: () => ({
          head: ['endpoint', 'healthy', 'took', 'reason'],
          rows: findings.map(healthRow),
        }),
        warnings: splitBrainWarnings(ids),
        notes: absentNotes(checked),
        exitCode: findings.every(({ healthy }) => healthy) ? exitCodes.ok : exitCodes.refused,
      };
    },
  });
}

function targetsOf({ endpoints, members, unlisted }: CheckTargets): Target[] {
  // Two members may claim the same address, which is then probed once for each.
  const listed = members.flatMap((member) =>
    member.endpoint === undefined ? [] : { endpoint: member.endpoint, member },
  );
  const others = [...(listed.length > 0 ? [] : endpoints), ...unlisted];
  return [...listed, ...others.map((endpoint) => ({ endpoint }))];
}

const unlistedReason =
  'no member that has joined the cluster uses this address (if the member was removed, drop it from your endpoints)';

/**
 * Returns the probe results, marking an endpoint unhealthy if the wrong member or cluster responded
 * there.
 */
function checkResponders(probes: readonly Probe[], checked: CheckTargets): HealthResult[] {
  return probes.map(({ finding, header, member }) => {
    if (header === undefined) {
      const isUnlisted = checked.unlisted.includes(finding.endpoint);
      return isUnlisted ? { ...finding, reason: `${unlistedReason}; ${finding.reason}` } : finding;
    }
    if (checked.unlisted.includes(finding.endpoint))
      return { ...finding, healthy: false, reason: finding.reason || foreignEndpointText(checked) };
    if (member === undefined) return finding;
    const isForeign = header.clusterId !== checked.clusterId;
    if (!isForeign && header.memberId === member.memberId) return finding;
    const reason = isForeign
      ? `a different cluster is responding at the address of member ${member.name}`
      : `a different member is responding at the address of member ${member.name}; each member needs its own --advertise address`;
    return { ...finding, healthy: false, reason };
  });
}

/**
 * Returns a result for each unhealthy member that has no endpoint to probe, as behind a gateway.
 */
function hiddenMemberFaults({ members }: CheckTargets): HealthResult[] {
  return members.flatMap(({ name, memberId, endpoint, health }) =>
    health?.fault === undefined || endpoint !== undefined
      ? []
      : { endpoint: name || memberId, healthy: false, tookMs: 0, reason: health.fault },
  );
}

/** `health --alive`: tells a container engine whether to restart the container. */
async function checkLiveness({ timeoutMs }: Context): Promise<Answer> {
  const { whyNotAlive } = await import('../framework/liveness.ts');
  const reason = await whyNotAlive(timeoutMs);
  if (reason === undefined) return { text: 'alive\n' };
  return { text: '', warnings: [reason], exitCode: exitCodes.refused };
}

async function probe(context: Context, { endpoint, member }: Target): Promise<Probe> {
  // Keep the client's load time out of the measured latency.
  await import('@lockstep/client');
  const start = performance.now();
  let reason = '';
  let header: ResponderIds | undefined;
  try {
    [header, reason] = await withClient(context, checkHealth, { endpoints: [endpoint] });
  } catch (error) {
    // Join the lines for a table cell.
    const { message } = describeFailure(error, { endpoints: [endpoint] });
    reason = message.replace(/\n\s*\(/g, ' (').replace(/\n\s*/g, '; ');
  }
  const tookMs = Math.round((performance.now() - start) * 10) / 10;
  return { finding: { endpoint, healthy: reason === '', tookMs, reason }, header, member };
}

/** Returns the responding member's IDs, and why it is unhealthy ('' if it is healthy). */
async function checkHealth(client: Client): Promise<[ResponderIds | undefined, string]> {
  const { describeUnhealthy } = await import('@lockstep/client/internal/base');
  const status = await statusOf(client);
  const problem = status?.unhealthy && describeUnhealthy(status.unhealthy, status.name);
  // Report an unhealthy member immediately, unless it has no leader: the read below then waits for
  // any election in progress.
  if (problem && status.leaderId !== null) return [status.header, problem];
  const header = await quorumRead(client).catch((error: unknown) => {
    if (!problem) throw error;
  });
  if (!header) return [undefined, problem ?? ''];
  if (status?.otherStores === undefined) return [header, ''];
  const addresses = status.otherStores.join(' and ');
  return [
    header,
    `split brain: a second cluster is accepting writes at peer address ${addresses}; stop the members of the cluster that should not be running`,
  ];
}

async function statusOf(client: Client): Promise<StatusResult | undefined> {
  const { DeniedError, Maintenance } = await import('@lockstep/client');
  try {
    return await new Maintenance(client).status();
  } catch (error) {
    // An etcd behind a gateway may report its status only to root.
    if (error instanceof DeniedError) return undefined;
    throw error;
  }
}

async function quorumRead(client: Client): Promise<ResponderIds> {
  const { DeniedError, LockstepError, Maintenance, Members } = await import('@lockstep/client');
  try {
    return (await client.range('health', { countOnly: true })).header;
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    // The user may not read the key, so list the members instead, which needs a quorum but no
    // permission. A corrupt member answers that request too, so also check the alarms.
    await new Members(client).list();
    const { alarms, header } = await new Maintenance(client).status();
    const isOwn = ({ memberId }: { memberId: string }): boolean => memberId === header.memberId;
    if (alarms.some((one) => one.alarm === 'corrupt' && isOwn(one))) {
      throw new LockstepError('corrupt', 'etcdserver: corrupt cluster');
    }
    return header;
  }
}

function healthLine(io: Io, { endpoint, healthy, tookMs, reason }: HealthResult): string {
  const { green, red } = colorsOf(io);
  return healthy
    ? `${endpoint} is ${green('healthy')}: a linearizable read took ${tookMs} ms`
    : `${endpoint} is ${red('unhealthy')}: ${reason}`;
}

function healthRow({ endpoint, healthy, tookMs, reason }: HealthResult): string[] {
  return [endpoint, String(healthy), `${tookMs} ms`, reason];
}
