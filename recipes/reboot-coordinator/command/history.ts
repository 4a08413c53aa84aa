import type { Client } from '@lockstep/client';
import { type HistoryEntry, Operator } from '@lockstep/reboot-coordinator';
import { entryReason, historyLine, utcTime } from '@lockstep/reboot-coordinator/description';
import { json } from '../../../cli/src/output/format.ts';
import { printableText } from '../../../cli/src/output/printable.ts';
import { table } from '../../../cli/src/output/table.ts';
import { wholeNumber } from '../../../cli/src/shell/arguments.ts';
import { withClient } from '../../../cli/src/shell/client.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes, UsageError } from '../../../cli/src/shell/failure.ts';
import { ourName } from '../../../cli/src/shell/identity.ts';
import { print, warn } from '../../../cli/src/shell/io.ts';
import { untilStopped } from '../../../cli/src/shell/until-stopped.ts';

export interface HistoryOptions {
  readonly host?: string | undefined;
  readonly group?: string | undefined;
  readonly limit: string;
  readonly follow?: boolean | undefined;
}

interface Filter {
  readonly limit: number;
  readonly host?: string | undefined;
  readonly group?: string | undefined;
}

export async function history(context: Context, options: HistoryOptions): Promise<number> {
  const { host, group, follow = false } = options;
  const filter: Filter = { limit: wholeNumber(options.limit, '--limit', 1), host, group };
  if (!follow) {
    const entries = await withClient(context, (client) => operatorOf(client).history(filter));
    await show(context, entries);
    if (entries.length === 0) warn(context.io, 'the history has no matching entry');
    return exitCodes.ok;
  }
  if (context.output === 'table') {
    throw new UsageError('--follow does not support --output table; use simple or json');
  }
  return untilStopped(context, async (client, signal) => {
    for await (const entry of operatorOf(client).followHistory({ ...filter, signal })) {
      await show(context, [entry]);
    }
    return exitCodes.ok;
  });
}

function operatorOf(client: Client): Operator {
  return new Operator(client, { by: ourName() });
}

async function show({ io, output }: Context, entries: readonly HistoryEntry[]): Promise<void> {
  if (output === 'json') await print(io, entries.map(json).join(''));
  else if (output === 'table') await print(io, await table(io, head, entries.map(cells)));
  else await print(io, entries.map((entry) => `${printableText(historyLine(entry))}\n`).join(''));
}

const head = ['time', 'what', 'group', 'host', 'slot', 'version', 'by', 'reason'];

function cells(entry: HistoryEntry): string[] {
  const { at, kind, group = '', host = '', name = host, grant = '', version = '', by } = entry;
  const rest = [kind, group, name, grant, version, by, entryReason(entry)];
  return [utcTime(at), ...rest.map(printableText)];
}
