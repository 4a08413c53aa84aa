import type { Client } from '@lockstep/client';
import {
  type Answer,
  type Context,
  coloursOf,
  describeFailure,
  exitCodes,
  type Io,
  UsageError,
  type Verb,
  verb,
  withClient,
} from '../shell/index.ts';
import { endpointsToCheck, separateClusters } from './status.ts';

interface Finding {
  readonly endpoint: string;
  readonly healthy: boolean;
  readonly tookMs: number;
  readonly reason: string;
}

/** @param path the words of the verb in its examples: it is also part of the group `endpoint`. */
export function healthVerb(path: string): Verb {
  return verb({
    usage: 'health',
    summary: 'check the health of each endpoint',
    description:
      'Sends a linearizable read, which requires a quorum, to each endpoint. Exits with 0 if ' +
      'all succeed.',
    options: {
      '--cluster': 'check every member of the cluster',
      '--alive':
        'only ask the service in this container whether it responds, without endpoint, certificate and user',
    },
    examples: `lockstep ${path}\nlockstep ${path} --cluster`,
    table: true,
    async run(context, { cluster, alive }) {
      if (alive && cluster) throw new UsageError('--alive and --cluster exclude each other');
      if (alive) return aliveness(context);
      const endpoints = await endpointsToCheck(context, cluster);
      const probes = await Promise.all(endpoints.map((endpoint) => probe(context, endpoint)));
      const findings = probes.map(({ finding }) => finding);
      const ids = probes.flatMap(({ finding, clusterId }) =>
        clusterId === undefined ? [] : [[finding.endpoint, clusterId] as const],
      );
      return {
        json: findings,
        text: findings.map((finding) => sentence(context.io, finding)),
        table: () => ({
          head: ['endpoint', 'healthy', 'took', 'reason'],
          rows: findings.map(cells),
        }),
        warnings: separateClusters(ids),
        exitCode: findings.every(({ healthy }) => healthy) ? exitCodes.ok : exitCodes.refused,
      };
    },
  });
}

/** `health --alive`: tells a container engine whether to restart the container. */
async function aliveness({ timeoutMs }: Context): Promise<Answer> {
  const { whyNotAlive } = await import('../shell/alive.ts');
  const reason = await whyNotAlive(timeoutMs);
  if (reason === undefined) return { text: 'alive\n' };
  return { text: '', warnings: [reason], exitCode: exitCodes.refused };
}

async function probe(
  context: Context,
  endpoint: string,
): Promise<{ finding: Finding; clusterId: string | undefined }> {
  // The time of the read must not include loading the client.
  await import('@lockstep/client');
  const start = performance.now();
  let reason = '';
  let clusterId: string | undefined;
  try {
    clusterId = await withClient(context, read, { endpoints: [endpoint] });
  } catch (error) {
    // Join the lines for a table cell.
    const { message } = describeFailure(error, { endpoints: [endpoint] });
    reason = message.replace(/\n\s*\(/g, ' (').replace(/\n\s*/g, '; ');
  }
  const tookMs = Math.round((performance.now() - start) * 10) / 10;
  return { finding: { endpoint, healthy: reason === '', tookMs, reason }, clusterId };
}

/** Resolves to the id of the cluster. */
async function read(client: Client): Promise<string> {
  const { DeniedError, LockstepError, Maintenance, Members } = await import('@lockstep/client');
  try {
    return (await client.range('health', { countOnly: true })).header.clusterId;
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    // Without the permission to read, list the members: every user may, and it requires a quorum too. Corrupt members also
    // answer, so check the alarms.
    await new Members(client).list();
    const { alarms, header } = await new Maintenance(client).status();
    const isOwn = ({ memberId }: { memberId: string }): boolean => memberId === header.memberId;
    if (alarms.some((one) => one.alarm === 'corrupt' && isOwn(one))) {
      throw new LockstepError('corrupt', 'etcdserver: corrupt cluster');
    }
    return header.clusterId;
  }
}

function sentence(io: Io, { endpoint, healthy, tookMs, reason }: Finding): string {
  const { green, red } = coloursOf(io);
  return healthy
    ? `${endpoint} is ${green('healthy')}: a linearizable read took ${tookMs} ms`
    : `${endpoint} is ${red('unhealthy')}: ${reason}`;
}

function cells({ endpoint, healthy, tookMs, reason }: Finding): string[] {
  return [endpoint, String(healthy), `${tookMs} ms`, reason];
}
