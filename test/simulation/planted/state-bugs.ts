import type { PlantedBug } from './planted-bug.ts';

const core = 'server/src/core';
const mvcc = `${core}/mvcc`;

export const stateBugs: readonly PlantedBug[] = [
  {
    name: 'delete-dropped-at-the-compaction-point',
    edits: [
      {
        file: `${mvcc}/store.ts`,
        find: 'events.dropBefore(Math.min(position, atTarget));',
        replace: 'events.dropBefore(Math.max(position, atTarget));',
      },
    ],
    effect:
      'Events at the compaction revision itself, such as a delete, are dropped from the event log.',
    seeds: 20,
  },
  {
    name: 'search-of-the-archive-starts-anew',
    edits: [
      {
        file: `${mvcc}/archive.ts`,
        find: 'this.#marks = marks;',
        replace: 'this.#marks = { ...marks, searchedKey: emptyBytes };',
      },
    ],
    effect:
      'A member that starts from a snapshot drops other pages of a full archive than the others.',
    seeds: 100,
  },
  {
    name: 'swept-one-revision-too-far',
    edits: [
      {
        file: `${mvcc}/store.ts`,
        find: 'this.#sweepKey(key, target);',
        replace: 'this.#sweepKey(key, target + 1);',
      },
    ],
    effect: 'Versions are deleted that reads at the compaction revision still need.',
    seeds: 20,
  },
  {
    name: 'compacted-one-revision-too-far',
    edits: [
      {
        file: `${mvcc}/store.ts`,
        find: "return revision > 0 && revision < readable.compactRevision ? 'compacted' : undefined;",
        replace:
          "return revision > 0 && revision <= readable.compactRevision ? 'compacted' : undefined;",
      },
    ],
    effect: 'The state at the compaction revision can no longer be read.',
    seeds: 200,
  },
  {
    name: 'compare-sees-its-own-writes',
    edits: [
      {
        file: `${mvcc}/txn.ts`,
        find: 'const nested = path.nested[child++] as Path;',
        replace: 'const nested = yield* pathOf(txn, operation.request, new KeyLimit(Infinity));',
      },
    ],
    effect: 'The conditions of a nested transaction see writes of the outer one.',
    seeds: 200,
  },
  {
    name: 'comparison-holds-for-newer',
    edits: [
      {
        file: `${mvcc}/txn.ts`,
        find: 'return applyOperator(compare.operator, kv.modRevision, compare.operand);',
        replace:
          'return applyOperator(compare.operator, Math.min(kv.modRevision, compare.operand as number), compare.operand);',
      },
    ],
    effect: 'A condition on the revision of a key holds although the key was rewritten.',
    seeds: 20,
  },
  {
    name: 'version-goes-on-after-a-delete',
    edits: [
      {
        file: `${mvcc}/key-value.ts`,
        find: 'const fresh = previous === undefined || isTombstone(previous);',
        replace: 'const fresh = previous === undefined;',
      },
    ],
    effect: 'A key that is created again after a delete keeps its version and create revision.',
    seeds: 20,
  },
  {
    name: 'previous-pair-of-a-deleted-key',
    edits: [
      {
        file: `${mvcc}/store-txn.ts`,
        find: 'return previous === undefined || isTombstone(previous) ? undefined : previous;',
        replace: 'return previous;',
      },
    ],
    effect: 'A put returns a tombstone as the previous key-value pair.',
    seeds: 20,
  },
  {
    name: 'deleted-key-read',
    edits: [
      {
        file: `${mvcc}/key-history.ts`,
        find: 'return version === undefined || isTombstone(version) ? undefined : version;',
        replace: 'return version;',
      },
    ],
    effect: 'A read at an old revision returns keys that were deleted at that revision.',
    seeds: 20,
  },
  {
    name: 'forgotten-mutation-runs-again',
    edits: [
      {
        file: `${core}/commands/reply-table.ts`,
        find: "if (sequence < client.ackedBelow) return { outcome: 'refused', code: 'reply_evicted' };",
        replace: '',
      },
    ],
    effect: 'A mutation whose reply was acknowledged and evicted runs a second time.',
    seeds: 20,
  },
  {
    name: 'repeated-mutation-gets-current-revision',
    edits: [
      {
        file: `${core}/state-machine.ts`,
        find: 'return { ...known, events: noEvents };',
        replace: 'return { reply: known.reply, events: noEvents };',
      },
    ],
    effect: 'A repeated mutation is answered with the current revision instead of its own.',
    seeds: 20,
  },
  {
    name: 'alarm-ignored',
    edits: [
      {
        file: `${core}/state-machine.ts`,
        find: "if (needsSpace(command) && this.alarms.has('nospace')) {",
        replace: "if (needsSpace(command) && this.alarms.has('corrupt')) {",
      },
    ],
    effect: 'Writes are accepted during a nospace alarm.',
    seeds: 200,
  },
  {
    name: 'alarm-lost-in-a-snapshot',
    edits: [
      {
        file: `${core}/state-restorer.ts`,
        find: 'for (const alarm of readAlarms(reader)) this.#machine.alarms.raise(alarm);',
        replace: 'readAlarms(reader);',
      },
    ],
    effect:
      'A member that starts from a snapshot loses the nospace alarm, and applies writes that others refuse.',
    seeds: 200,
  },
];
