import type { HistoryEntry } from '@lockstep/reboot-coordinator';
import {
  entryReason,
  historyLine,
  utcTime,
} from '@lockstep/reboot-coordinator/internal/description';
import {
  type Answer,
  defineCommand,
  exitCodes,
  printableText,
  show,
  untilStopped,
  wholeNumber,
} from '../framework/index.ts';
import { operatorOf, withOperator } from './with-operator.ts';

export const history = defineCommand({
  usage: 'history',
  summary: 'print the reboot history',
  description:
    'Prints slot grants, reboot steps, operator actions and policy changes, oldest first.',
  options: {
    '--host <host>': 'print only this host (ID or name)',
    '--group <name>': 'print only this group',
    '--limit <count>': { help: 'maximum number of entries', default: '100' },
    '--follow': 'keep printing new entries until Ctrl-C',
  },
  examples: `
lockstep reboot history --group web --limit 20
lockstep reboot history --follow --output json`,
  parse: ({ host, group, limit, follow }) => ({
    filter: { limit: wholeNumber(limit, '--limit', 1), host, group },
    follow,
  }),
  table: { except: ({ follow }) => (follow ? '--follow' : undefined) },
  async run(context, { filter, follow }) {
    if (!follow) {
      const entries = await withOperator(context, (operator) => operator.history(filter));
      const warnings = entries.length === 0 ? ['no matching history entries'] : [];
      return { ...answerOf(entries), warnings };
    }
    return untilStopped(context, async (client, signal) => {
      const operator = await operatorOf(client);
      for await (const entry of operator.followHistory({ ...filter, signal })) {
        await show(context, answerOf([entry]));
      }
      return exitCodes.ok;
    });
  },
});

const head = ['time', 'what', 'group', 'host', 'slot', 'version', 'by', 'reason'];

function cells(entry: HistoryEntry): string[] {
  const {
    at,
    kind,
    group = '',
    host = '',
    name = host,
    grant: slotId = '',
    version = '',
    by,
  } = entry;
  const rest = [kind, group, name, slotId, version, by, entryReason(entry)];
  return [utcTime(at), ...rest.map(printableText)];
}

function answerOf(entries: readonly HistoryEntry[]): Answer {
  return {
    jsonLines: entries,
    text: () => entries.map((entry) => printableText(historyLine(entry))),
    table: () => ({ head, rows: entries.map(cells) }),
  };
}
