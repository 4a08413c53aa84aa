import type { ElectionCandidate, ElectionState } from '@lockstep/election';
import { defineCommand, printable, withClient } from '../framework/index.ts';
import { holderCell, holderName } from './holder-name.ts';

export const inspectElection = defineCommand({
  usage: 'election <name>',
  summary: "show an election's leader and candidates",
  description:
    'Prints the leader with its value, fencing token and priority, and the waiting ' +
    'candidates in order.',
  examples: `
lockstep inspect election billing
lockstep inspect election billing --output table`,
  table: true,
  async run(context, { name }) {
    const { checkedName } = await import('@lockstep/locks/internal/name');
    const { inspectElection } = await import('@lockstep/election');
    checkedName(name);
    const state = await withClient(context, (client) => inspectElection(client, name));
    return {
      json: { name, leader: state.leader ?? null, waiting: state.waiting },
      text: () => formatElection(name, state),
      table: () => ({ head, rows: rows(state) }),
    };
  },
});

const head = ['place', 'identity', 'value', 'priority', 'token', 'lease', 'since'];

function rows({ leader, waiting }: ElectionState): string[][] {
  const row = (place: string, one: ElectionCandidate): string[] => [
    place,
    holderCell(one),
    candidateValue(one),
    String(one.priority),
    String(one.token),
    one.lease,
    sinceOf(one),
  ];
  return [
    leader === undefined ? ['no leader', '', '', '', '', '', ''] : row('leader', leader),
    ...waiting.map((one, at) => row(String(at + 1), one)),
  ];
}

function formatElection(name: string, { leader, waiting }: ElectionState): string {
  const shown = `"${printable(Buffer.from(name))}"`;
  const rows =
    leader === undefined
      ? [`${shown} has no leader`]
      : [
          `${shown} is led by ${holderName(leader)}`,
          `  ${candidateDetails(leader)}`,
          `  value: ${candidateValue(leader)}`,
        ];
  if (waiting.length > 0) rows.push(`${waiting.length} waiting, in queue order:`);
  for (const one of waiting) rows.push(`  ${holderName(one)}, ${candidateDetails(one)}`);
  return `${rows.join('\n')}\n`;
}

function candidateDetails(one: ElectionCandidate): string {
  const since = sinceOf(one);
  return [
    `token ${one.token}`,
    `lease ${one.lease}`,
    `priority ${one.priority}`,
    ...(since === '' ? [] : [`since ${since}`]),
  ].join(', ');
}

function candidateValue({ value }: ElectionCandidate): string {
  return value === undefined ? '(not a string)' : printable(Buffer.from(value));
}

function sinceOf({ since }: ElectionCandidate): string {
  return since === undefined ? '' : since.toISOString();
}
