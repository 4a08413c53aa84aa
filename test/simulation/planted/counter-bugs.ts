import type { PlantedBug } from './planted-bug.ts';

export const counterBugs: readonly PlantedBug[] = [
  {
    name: 'event-position-wraps',
    edits: [
      {
        file: 'server/src/core/mvcc/event-log.ts',
        find: '    return low;',
        replace: '    return low | 0;',
      },
    ],
    effect: 'After 2^31 events, a search of the event log returns a negative position.',
    counterStart: 2 ** 31 - 40,
    seeds: 3,
  },
  {
    name: 'varint-wraps',
    edits: [
      {
        file: 'server/src/core/base/codec.ts',
        find: 'rest = Math.floor(rest / 0x80);',
        replace: 'rest >>>= 7;',
      },
    ],
    effect: 'Indexes and revisions lose their high bits on the disk and between members.',
    counterStart: 2 ** 32 - 40,
    seeds: 3,
  },
];
