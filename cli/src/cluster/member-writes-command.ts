import { defineCommand, exitCodes, show, warn, wholeNumber } from '../framework/index.ts';
import { watchLines } from '../keys/format-replies.ts';

export const writesCommand = defineCommand({
  usage: 'writes',
  summary: "print the writes in a stopped member's log",
  description:
    "Prints a member's most recent writes from its data directory, for example to find writes " +
    'that the other members have lost. The member must be stopped. Nothing is modified.',
  options: {
    '--data-dir <directory>': { help: "the member's data directory", required: true },
    '--from <index>': 'log index to start from (default: the first entry in the log)',
  },
  examples: `
# stop the member first
lockstep member writes --data-dir ./member-data`,
  async run(context, options) {
    const { io } = context;
    const from = wholeNumber(options.from, '--from');
    const { WatchEvent } = await import('@lockstep/client');
    const { readLogWrites } = await import('@lockstep/server/internal/backup');
    const { writes, firstEntry } = await readLogWrites(options.dataDir, from);
    if (options.from !== undefined && firstEntry > from) {
      warn(
        io,
        `the log starts at entry ${firstEntry}; earlier entries have been compacted into a snapshot`,
      );
    }
    for (const { entry, revision, events } of writes) {
      await show(context, {
        json: { entry, revision, events },
        text: () => watchLines(io, { events: events.map((event) => new WatchEvent(event)) }),
      });
    }
    return exitCodes.ok;
  },
});
