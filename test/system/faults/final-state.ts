import { Client, Maintenance } from '@lockstep/client';
import type { Pair } from '../../support/checkers/history.ts';
import { isWithin } from '../../support/checkers/model.ts';
import { EtcdProcess } from '../../support/etcd/etcd-process.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import type { Server } from '../../support/processes/server.ts';
import { EtcdReader } from '../support/etcd-reader.ts';
import { pairOf } from './calls.ts';
import { everything } from './request-generator.ts';

export interface MemberState {
  readonly member: string;
  readonly revision: number;
  /** Both are 0 for etcd. */
  readonly appliedIndex: number;
  readonly hash: number;
  readonly pairs: readonly Pair[];
}

/**
 * Members keep writing log entries for hash checks, so they are at the same entry only now and
 * then.
 */
const sameEntryTimeoutMs = 30_000;

/** Returns the states of all members at the same log entry. */
export async function finalStates({ members, describe }: Deployment): Promise<MemberState[]> {
  return until(
    'all members are at the same log entry',
    async () => {
      const states = await Promise.all(members.map(stateOf));
      const [first] = states;
      const isOne = states.every(
        ({ appliedIndex, revision }) =>
          appliedIndex === first?.appliedIndex && (appliedIndex > 0 || revision === first.revision),
      );
      return isOne ? states : undefined;
    },
    { withinMs: sameEntryTimeoutMs, describe },
  );
}

async function stateOf(server: Server): Promise<MemberState> {
  const { name: member, address } = server;
  if (server instanceof EtcdProcess) {
    using reader = new EtcdReader(address, everything);
    return { member, appliedIndex: 0, hash: 0, ...(await reader.read()) };
  }
  await using client = new Client({ endpoints: address, learnEndpoints: false });
  const { kvs } = await client.range(everything, { serializable: true });
  const { hash, appliedIndex, revision } = await new Maintenance(client).hash();
  return { member, revision, appliedIndex, hash, pairs: kvs.map(pairOf) };
}

/** Returns the revisions of an etcd at which gateways changed only their records of writes. */
export async function foreignRevisions(deployment: Deployment): Promise<number[]> {
  const member = deployment.member(0);
  if (!(member instanceof EtcdProcess)) return [];
  using reader = new EtcdReader(member.address, { key: '\0', rangeEnd: '\0' });
  const events = await reader.history((await reader.read()).revision);
  const foreign = new Set(events.map(({ revision }) => revision));
  for (const { key, revision } of events) if (isWithin(everything, key)) foreign.delete(revision);
  return [...foreign];
}
