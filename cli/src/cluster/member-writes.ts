import { watchLines } from '../keys/reply-lines.ts';
import { exitCodes, show, verb, warn, wholeNumber } from '../shell/index.ts';

export const writes = verb({
  usage: 'writes',
  summary: 'print the writes in the log of a stopped member',
  description:
    'Prints the last writes of a member from its data directory, for example those that the ' +
    'others have lost. The member must not run. Nothing is changed.',
  options: {
    '--data-dir <directory>': { help: 'data directory of the member', required: true },
    '--from <entry>': 'log index of the first entry (the first one in the log)',
  },
  examples: `
# the data directory of a stopped member; this example creates one
lockstep snapshot save last.snap --force
lockstep snapshot restore last.snap --data-dir ./last
lockstep member writes --data-dir ./last`,
  async run(context, options) {
    const { io } = context;
    const from = wholeNumber(options.from, '--from');
    const { WatchEvent } = await import('@lockstep/client');
    const { readLogWrites } = await import('@lockstep/server/internal/backup');
    const { writes, firstEntry } = await readLogWrites(options.dataDir, from);
    if (options.from !== undefined && firstEntry > from) {
      warn(io, `the log begins with entry ${firstEntry}: earlier entries are part of a snapshot`);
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
