import type { ClientInfo } from '@lockstep/client/internal/protocol';
import {
  columns,
  defineCommand,
  orTooOld,
  printableText,
  wholeNumber,
  withClient,
} from '../framework/index.ts';
import { formatBytes } from '../snapshots/format-bytes.ts';

export const clientsCommand = defineCommand({
  usage: 'clients',
  summary: 'list the connected clients, busiest first',
  description:
    "Lists the connections to every member, with each client's user, program, recent traffic, " +
    'last request and watches.',
  options: { '--limit <count>': 'maximum number of connections (default: 100)' },
  help: `
This requires the root role. Rates are averages over the last 30 to 60 seconds. A client names its
own program and host, so trust only its user and address. A gateway lists its own clients, which the
members cannot see. The JSON output has the keys of each connection's watches.`,
  examples: 'lockstep clients\nlockstep clients --limit 5 --output json',
  table: true,
  async run(context, { limit: given }) {
    const limit = wholeNumber(given ?? '100', '--limit', 1);
    const { clientsOf } = await import('@lockstep/client/internal');
    const { blindSpotsOf, programText, requestText, watchesText } = await import(
      '@lockstep/editing'
    );
    const result = await withClient(context, (client) => orTooOld(clientsOf(client, limit)));
    const { clients, count } = result;
    const head = [
      ...['program', 'user', 'address', 'member', 'api', 'age'],
      ...['requests/s', 'in/s', 'out/s', 'watches', 'last request'],
    ];
    const rowOf = (client: ClientInfo): string[] => [
      programText(client),
      printableText(client.user ?? '-'),
      client.address,
      printableText(client.member),
      client.api,
      ageText(client.ageMs),
      String(client.requestsPerSecond),
      formatBytes(client.receivedBytesPerSecond),
      formatBytes(client.sentBytesPerSecond),
      watchesText(client),
      requestText(client),
    ];
    return {
      json: result,
      text: () => columns(head, clients.map(rowOf)),
      table: () => ({ head, rows: clients.map(rowOf) }),
      notes:
        count > limit
          ? [`showing ${clients.length} of ${count} connections; raise --limit for more`]
          : [],
      warnings: blindSpotsOf(result),
    };
  },
});

function ageText(ms: number): string {
  const units = [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['m', 60_000],
  ] as const;
  const [unit, size] = units.find(([, one]) => ms >= 2 * one) ?? ['s', 1_000];
  return `${Math.floor(ms / size)}${unit}`;
}
