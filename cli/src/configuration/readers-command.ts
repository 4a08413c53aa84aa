import type { JudgedReader } from '@lockstep/editing';
import {
  columns,
  defineCommand,
  pluralize,
  printableText,
  withClient,
} from '../framework/index.ts';

export const readersCommand = defineCommand({
  usage: 'readers <folder>',
  summary: "show which programs use a folder's settings",
  description:
    'Lists each connected LiveDocument that reads the folder, a part of it or a folder around ' +
    'it, with the revision that it uses and the keys that its schema rejects.',
  help: `
This requires write permission on the folder. Readers that are disconnected or use Lockstep 2.0 are
not listed, and a gateway lists only its own. To wait for the readers after a change, use
"lockstep import --wait".`,
  examples: 'lockstep readers app/',
  table: true,
  async run(context, { folder: given }) {
    const { readersOf } = await import('@lockstep/client/internal');
    const { folderPrefix } = await import('@lockstep/config/internal');
    const { judgeReaders, lastChangeOf, programText } = await import('@lockstep/editing');
    const { blindSpotsOf, orTooOld } = await import('../cluster/blind-spots.ts');
    const folder = folderPrefix(given);
    const result = await withClient(context, async (client) => {
      const found = await orTooOld(readersOf(client, folder));
      const changedAt = (prefix: string): Promise<number> => lastChangeOf(client, { prefix });
      return { ...found, readers: await judgeReaders(folder, found.readers, changedAt) };
    });
    const head = ['program', 'address', 'user', 'folder', 'revision', 'status'];
    const rows = result.readers.map((reader) => [
      programText(reader),
      reader.address,
      printableText(reader.user ?? '-'),
      reader.folders.map((one) => printableText(one || '/')).join(' over '),
      String(reader.revision),
      statusText(reader),
    ]);
    return {
      json: result,
      text: [...columns(head, rows), `${pluralize(rows.length, 'reader')} checked`],
      table: () => ({ head, rows }),
      warnings: blindSpotsOf(result),
    };
  },
});

function statusText({ status, staleReason, rejectedKeys = [] }: JudgedReader): string {
  if (status === 'rejected')
    return `rejects ${rejectedKeys.map(printableText).join(', ') || 'a key that you cannot read'}`;
  if (staleReason === undefined) return status === 'current' ? 'up to date' : 'behind';
  return `${status === 'current' ? 'stale' : 'behind'} (${staleReason})`;
}
