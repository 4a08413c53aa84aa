import type { PlantedBug } from './planted-bug.ts';

const watch = 'server/src/core/watch';

export const watchBugs: readonly PlantedBug[] = [
  {
    name: 'progress-before-events',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: "if (watch.state === 'live' && watch.servedInRound !== round) ids.push(watch.id);",
        replace: 'if (watch.servedInRound !== round) ids.push(watch.id);',
      },
    ],
    effect: 'A watch gets progress before earlier events.',
    seeds: 25,
  },
  {
    name: 'watch-batch-split',
    edits: [
      {
        file: `${watch}/watch-dispatcher.ts`,
        find: 'while (end < events.length && events[end]?.modRevision === revision) end++;',
        replace: '',
      },
    ],
    effect: 'The events of one revision arrive separately.',
    seeds: 20,
  },
  {
    name: 'watch-skips-what-a-snapshot-brought',
    edits: [
      {
        file: `${watch}/watch-dispatcher.ts`,
        find: 'this.#allFallBehind(this.#livePosition);',
        replace: 'this.#allFallBehind({ revision: source.revision + 1, part: 0 });',
      },
    ],
    effect: 'A watch misses the events that a snapshot contains.',
    seeds: 80,
  },
  {
    name: 'watch-goes-back-after-a-snapshot',
    edits: [
      {
        file: `${watch}/watch-dispatcher.ts`,
        find: 'this.#allFallBehind(this.#livePosition);',
        replace: 'this.#allFallBehind({ revision: source.compactRevision + 1, part: 0 });',
      },
    ],
    effect: 'After a snapshot a watch gets earlier events again.',
    seeds: 80,
  },
  {
    name: 'slow-watch-loses-a-revision',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: 'this.fallBehind(position);',
        replace: 'this.fallBehind({ ...position, revision: position.revision + 1 });',
      },
    ],
    effect: 'A watch misses a revision when its connection was full.',
    seeds: 20,
  },
  {
    name: 'queued-revisions-skipped',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: 'const { revision, part } = this.#queue[0]?.position ?? position;',
        replace: 'const { revision, part } = position;',
      },
    ],
    effect: 'A watch misses its queued revisions when the member installs a snapshot.',
    world: 'watches',
    seeds: 50,
  },
  {
    name: 'queued-revision-ignores-credits',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: 'return watch.group !== undefined;',
        replace: "return watch.group !== undefined || watch.state === 'paused';",
      },
    ],
    effect: 'A watch gets queued revisions after its credits have run out.',
    world: 'watches',
    seeds: 50,
  },
  {
    name: 'compacted-watch-goes-on-in-silence',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: 'if (watch.next >= compactRevision) continue;',
        replace: 'if (watch.next >= 0) continue;',
      },
    ],
    effect: 'A watch behind the compact revision is not canceled.',
    seeds: 20,
  },
  {
    name: 'future-watch-gets-past-events',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: '} else if (watch.next > revision + 1) {',
        replace: '} else if (watch.next > revision + 1_000_000) {',
      },
      {
        file: `${watch}/connection-watches.ts`,
        find: '} else if (watch.next === revision + 1) {',
        replace: '} else if (watch.next > revision) {',
      },
    ],
    effect: 'A watch from a future revision gets earlier events.',
    seeds: 20,
  },
  {
    name: 'watch-previous-pair-wrong',
    edits: [
      {
        file: `${watch}/batch-maker.ts`,
        find: 'this.#source.before(kv.key, this.#revision)',
        replace: 'this.#source.before(kv.key, this.#revision - 1)',
      },
    ],
    effect:
      'The previous pair of an event is missing or too old if the previous event was one revision earlier.',
    seeds: 20,
  },
  {
    name: 'watch-caught-up-twice',
    edits: [
      {
        file: `${watch}/connection-watches.ts`,
        find: "watch.state === 'behind' && !isBefore(at, watch.position),",
        replace: "watch.state === 'behind' && !isBefore(at, { revision: 0, part: 0 }),",
      },
    ],
    effect: 'A watch gets events twice if it catches up together with one that is further behind.',
    seeds: 200,
  },
];
