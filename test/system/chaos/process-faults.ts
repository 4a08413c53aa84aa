import { Client, LockstepError, Maintenance, Members } from '@lockstep/client';
import type { Server } from '../../support/processes/server.ts';
import { kill, leaderAmong, pause } from '../faults/fault.ts';
import type { ChaosFault } from './chaos-cluster.ts';

/** The fault whose outages are measured. */
export const leaderKill: ChaosFault = { ...kill('leader'), isAlone: true };

export const processFaults: readonly ChaosFault[] = [
  leaderKill,
  kill('follower'),
  {
    name: 'kill -9 of a majority',
    async run(context) {
      const count = Math.floor(context.deployment.members.length / 2) + 1;
      const lastsMs = context.drawLastsMs();
      const each = await Promise.all(
        Array.from({ length: count }, () => kill('member', lastsMs).run(context)),
      );
      return each.filter((what) => what !== undefined).join(' and ') || undefined;
    },
  },
  pause('leader'),
  pause('follower'),
  {
    name: 'a leadership transfer',
    async run({ deployment, random }) {
      const leader = await leaderAmong(deployment.members);
      return leader && transferLeadership(leader, random.pick(deployment.others(leader)));
    },
  },
];

async function transferLeadership(from: Server, to: Server): Promise<string> {
  await using client = new Client({ endpoints: from.address, learnEndpoints: false });
  try {
    const members = await new Members(client).list({ serializable: true });
    const target = members.find(({ name }) => name === to.name);
    if (target === undefined) return `to ${to.name}, which is not listed`;
    await new Maintenance(client).moveLeader(target.memberId);
    return `from ${from.name} to ${to.name}`;
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return `from ${from.name} to ${to.name}: ${error.code}`;
  }
}
