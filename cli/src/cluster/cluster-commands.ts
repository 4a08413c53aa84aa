import type { AlarmsReply, Maintenance } from '@lockstep/client';
import {
  type Answer,
  type Context,
  defineCommand,
  group,
  wholeNumber,
  withClient,
} from '../framework/index.ts';
import { clientsCommand } from './clients-command.ts';
import { healthCommand } from './health-command.ts';
import { findMember, member, memberTitle } from './member.ts';
import { statusCommand } from './status-command.ts';
import { usageCommand } from './usage-command.ts';

export const checkCommands = [
  statusCommand('status', 'first'),
  healthCommand('health'),
  clientsCommand,
  group({
    name: 'endpoint',
    summary: 'check endpoint status and health',
    description: 'Checks each endpoint in --endpoints.',
    commands: [statusCommand('endpoint status'), healthCommand('endpoint health')],
  }),
];

export const clusterCommands = [
  member,
  defineCommand({
    usage: 'move-leader <member>',
    summary: 'transfer leadership to a member',
    description:
      'Transfers leadership to a member, identified by name or ID (see "lockstep member list").',
    examples: `
# member b of the cluster that "lockstep dev" starts
lockstep move-leader b`,
    async run(context, { member: target }) {
      const { Maintenance, Members } = await import('@lockstep/client');
      return withClient(context, async (client) => {
        const leader = findMember(await new Members(client).list({ serializable: true }), target);
        await new Maintenance(client).moveLeader(leader.memberId);
        return {
          json: { leaderId: leader.memberId },
          text: `leadership transferred to ${memberTitle(leader)}\n`,
        };
      });
    },
  }),
  usageCommand,
  defineCommand({
    usage: 'compact <revision>',
    alias: 'compaction',
    summary: 'discard history before a revision',
    description:
      'Discards all history before a revision, including the previous values shown by "lockstep ' +
      'history". By default, members automatically compact history after an hour, but keep those ' +
      'previous values.',
    options: { '--physical': 'wait until the member has removed the history from memory' },
    examples: `
# the revision must not exceed the current revision, which status prints
lockstep status
lockstep compact 2`,
    async run(context, { revision: given, physical = false }) {
      const revision = wholeNumber(given, 'the revision', 1);
      const reply = await withClient(context, (client) => client.compact(revision, { physical }));
      return { json: reply, text: `compacted revision ${revision}\n` };
    },
  }),
  group({
    name: 'alarm',
    summary: 'list and disarm alarms, which block writes',
    description:
      'Lists and disarms alarms. While the nospace alarm is active, the cluster rejects writes ' +
      'that need more space.',
    commands: [
      defineCommand({
        usage: 'list',
        summary: 'list active alarms',
        description: 'Prints the active alarms.',
        examples: 'lockstep alarm list',
        table: true,
        run: (context) => alarmsOf(context, (maintenance) => maintenance.alarms()),
      }),
      defineCommand({
        usage: 'disarm',
        summary: 'clear all alarms',
        description: 'Clears all alarms and prints the ones it cleared.',
        examples: 'lockstep alarm disarm',
        table: true,
        run: (context) => alarmsOf(context, (maintenance) => maintenance.disarm()),
      }),
    ],
  }),
];

async function alarmsOf(
  context: Context,
  request: (maintenance: Maintenance) => Promise<AlarmsReply>,
): Promise<Answer> {
  const { Maintenance } = await import('@lockstep/client');
  const reply = await withClient(context, (client) => request(new Maintenance(client)));
  const rows = reply.alarms.map(({ memberId, alarm }) => [memberId, alarm.toUpperCase()]);
  return {
    json: reply,
    text: rows.map(([id, alarm]) => `memberID:${id} alarm:${alarm}`),
    table: () => ({ head: ['member', 'alarm'], rows }),
  };
}
