import { Maintenance, Members } from '@lockstep/client';
import { json, refuseTable } from '../output/format.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { print } from '../shell/io.ts';
import { findMember, memberTitle } from './find-member.ts';

/** `move-leader MEMBER`: accepts a name, an id or a peer address. */
export async function moveLeader(context: Context, target: string): Promise<number> {
  refuseTable(context, 'move-leader');
  return withClient(context, async (client) => {
    const members = await new Members(client).list({ serializable: true });
    const member = findMember(members, target);
    await new Maintenance(client).moveLeader(member.memberId);
    const { io, output } = context;
    const line = `leadership moved to ${memberTitle(member)}\n`;
    await print(io, output === 'json' ? json({ leaderId: member.memberId }) : line);
    return 0;
  });
}
