import type { PlantedBug } from './planted-bug.ts';

const raft = 'server/src/core/raft';
const member = 'server/src/member';
const mvcc = 'server/src/core/mvcc';

export const readBugs: readonly PlantedBug[] = [
  {
    name: 'read-context-reused',
    edits: [
      {
        file: `${member}/linearizable-reads.ts`,
        find: 'const context = this.#nextContext++;',
        replace: 'const context = this.#nextContext;',
      },
    ],
    effect: 'An answer to an earlier ReadIndex request confirms a later one.',
    seeds: 200,
  },
  {
    name: 'read-round-reused',
    edits: [{ file: `${raft}/read-index.ts`, find: 'this.#lastNumber++;', replace: '' }],
    effect: 'An answer to an earlier heartbeat proves leadership for a later read.',
    seeds: 200,
  },
  {
    name: 'read-before-the-term-commits',
    edits: [
      {
        file: `${raft}/leader.ts`,
        find: 'return this.#state.log.committed >= this.#termStart;',
        replace: 'return true;',
      },
      {
        file: `${raft}/leader.ts`,
        find: ': Math.max(this.#termStart, this.#announced, log.applying);',
        replace: ': Math.max(this.#announced, log.applying);',
      },
    ],
    effect:
      'A new leader answers reads before it has committed an entry of its term (paper, section 8).',
    seeds: 200,
  },
  {
    name: 'read-without-confirmation',
    edits: [
      {
        file: `${raft}/leader.ts`,
        find: 'member === id ? this.#reads.round : (this.#progress.get(member)?.ackedRound ?? 0),',
        replace:
          'member === id ? this.#reads.round : Math.max(this.#reads.round, this.#progress.get(member)?.ackedRound ?? 0),',
      },
    ],
    effect: 'A leader answers reads without confirming its leadership.',
    seeds: 200,
  },
  {
    name: 'follower-reads-before-it-applied',
    edits: [
      {
        file: `${member}/linearizable-reads.ts`,
        find: `const ready = this.#confirmed.filter((round) => round.index <= index);
    if (ready.length === 0) return;
    this.#confirmed = this.#confirmed.filter((round) => round.index > index);`,
        replace: `const ready = this.#confirmed;
    this.#confirmed = [];`,
      },
    ],
    effect: 'A confirmed read is answered before the member has applied its index.',
    seeds: 20,
  },
  {
    name: 'long-command-shown-before-the-leader-has-applied-it',
    edits: [
      {
        file: `${member}/apply-loop.ts`,
        find: 'if (this.#readIndex < this.longIndex && !this.#events.leads()) return false;',
        replace: '',
      },
    ],
    effect: 'A follower answers with the result of a command that later reads of others may miss.',
    seeds: 200,
  },
  {
    name: 'read-index-lowered-for-a-long-command',
    edits: [
      {
        file: `${raft}/leader.ts`,
        find: 'longIndex > this.#termStart && longIndex > this.#lastReadIndex;',
        replace: 'longIndex > this.#lastReadIndex;',
      },
    ],
    effect: 'A new leader excludes a command from reads whose result the old leader has shown.',
    seeds: 400,
  },
  {
    name: 'read-of-a-command-in-progress',
    edits: [
      {
        file: `${mvcc}/store.ts`,
        find: "return new StoreTxn(this, 'read', this.#revision, pace);",
        replace: "return new StoreTxn(this, 'read', Math.max(this.#revision, this.#newest), pace);",
      },
    ],
    effect: 'A read returns a part of the writes of a command.',
    seeds: 20,
  },
];
