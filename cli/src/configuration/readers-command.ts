import {
  columns,
  defineCommand,
  orTooOld,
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
    const { blindSpotsOf, judgeReaders, lastChangeOf, programText, readerStatusText } =
      await import('@lockstep/editing');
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
      readerStatusText(reader),
    ]);
    return {
      json: result,
      text: [...columns(head, rows), `${pluralize(rows.length, 'reader')} checked`],
      table: () => ({ head, rows }),
      warnings: blindSpotsOf(result),
    };
  },
});
