import type { PlantedBug } from './planted-bug.ts';

const raft = 'server/src/core/raft';
const member = 'server/src/member';

export const raftBugs: readonly PlantedBug[] = [
  {
    name: 'term-used-twice',
    edits: [{ file: `${raft}/state.ts`, find: 'this.options.termStepMax ?? 1', replace: '1' }],
    effect: 'With a wrong clock, members whose disks were set back use a forgotten term again.',
    world: 'disks',
    seeds: 200,
  },
  {
    name: 'vote-counted-against-commit',
    edits: [{ file: `${raft}/candidate.ts`, find: ' && !this.#lacksCommit(message)', replace: '' }],
    effect:
      'A member with writes that the others have lost becomes leader, so that all others stop.',
    world: 'disks',
    seeds: 500,
  },
  {
    name: 'epochs-not-compared',
    edits: [
      {
        file: 'client/protocol/rollback-detection.ts',
        find: 'if (next === undefined) return true;',
        replace: 'if (reported) return true;',
      },
    ],
    effect: 'A client goes on with a store that was set back and has passed its lost revisions.',
    world: 'disks',
    seeds: 50,
  },
  {
    name: 'election-restriction-dropped',
    edits: [
      {
        file: `${raft}/log.ts`,
        find: 'return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);',
        replace: 'return lastTerm >= 0 && lastIndex >= 0;',
      },
    ],
    effect: 'A member votes for a candidate with a less up-to-date log (paper 5.4.1).',
    seeds: 20,
  },
  {
    name: 'pre-vote-without-log-check',
    edits: [
      {
        file: `${raft}/raft.ts`,
        find: 'if (!free || !state.log.isUpToDate(request.lastIndex, request.lastTerm)) {',
        replace:
          'if (!free || (!request.preVote && !state.log.isUpToDate(request.lastIndex, request.lastTerm))) {',
      },
    ],
    effect:
      'A pre-vote is granted to a candidate that cannot win, which then raises the term needlessly.',
    seeds: 200,
  },
  {
    name: 'vote-given-twice',
    edits: [
      {
        file: `${raft}/raft.ts`,
        find: ': state.vote === request.from || (state.vote === noMember && state.leader === noMember);',
        replace: ': state.leader === noMember;',
      },
    ],
    effect: 'A member votes for several candidates in a term.',
    seeds: 20,
  },
  {
    name: 'term-not-persisted',
    edits: [
      {
        file: `${raft}/raft.ts`,
        find: 'const changed = term !== state.term || vote !== state.vote ||',
        replace: 'const changed = (term < 0 && vote === state.vote) ||',
      },
    ],
    effect: 'Term and vote reach the disk only together with an entry.',
    seeds: 20,
  },
  {
    name: 'vote-sent-before-sync',
    edits: [
      {
        file: `${raft}/raft.ts`,
        find: 'this.#state.sendAfterWrite(\n      request.from,',
        replace: 'this.#state.send(\n      request.from,',
      },
    ],
    effect: 'A vote is sent before it is durable, and a crash can undo it.',
    seeds: 200,
  },
  {
    name: 'own-vote-counted-before-sync',
    edits: [
      {
        file: `${raft}/candidate.ts`,
        find: 'else state.sendAfterWrite(member, request, term);',
        replace: 'else state.send(member, request, term);',
      },
    ],
    effect: 'A candidate requests votes before its own term and log are durable.',
    seeds: 200,
  },
  {
    name: 'old-term-committed-by-counting',
    edits: [
      {
        file: `${raft}/leader.ts`,
        find: 'if (index <= log.committed || log.termAt(index) !== this.#state.term) return;',
        replace: 'if (index <= log.committed) return;',
      },
    ],
    effect: 'An entry of an earlier term is committed by counting replicas (figure 8).',
    seeds: 40,
  },
  {
    name: 'commit-beyond-what-was-matched',
    edits: [
      {
        file: `${raft}/follower.ts`,
        find: 'log.commitTo(Math.min(commit, last));',
        replace: 'log.commitTo(Math.min(commit, log.lastIndex));',
      },
    ],
    effect: 'A follower commits entries that the append did not confirm.',
    seeds: 60,
  },
  {
    name: 'heartbeat-commit-unbounded',
    edits: [
      {
        file: `${raft}/leader.ts`,
        find: 'commit: this.#announce(Math.min(progress.match, this.#state.log.committed)),',
        replace: 'commit: this.#announce(this.#state.log.committed),',
      },
    ],
    effect: 'A heartbeat makes a follower commit entries that may differ from those of the leader.',
    seeds: 20,
  },
  {
    name: 'log-cut-by-an-old-append',
    edits: [
      {
        file: `${raft}/follower.ts`,
        find: 'const at = entries.findIndex((entry) => !log.matches(entry.index, entry.term));',
        replace: 'const at = entries.length === 0 ? -1 : 0;',
      },
      {
        file: `${raft}/follower.ts`,
        find: 'if (first.index <= log.committed) return this.#reportConflict(from, first.index);',
        replace: 'if (first.index <= log.committed) return;',
      },
    ],
    effect: 'A late append truncates entries that were confirmed in the meantime.',
    seeds: 200,
  },
  {
    name: 'append-without-match-check',
    edits: [
      {
        file: `${raft}/follower.ts`,
        find: 'if (!log.matches(prevIndex, prevTerm)) {',
        replace: 'if (log.termAt(prevIndex) === undefined) {',
      },
    ],
    effect: 'Entries are appended although the previous entry has another term (paper 5.3).',
    seeds: 200,
  },
  {
    name: 'older-snapshot-installed',
    edits: [
      {
        file: `${raft}/follower.ts`,
        find: 'if (index <= state.log.committed) {',
        replace: 'if (index < 0) {',
      },
      {
        file: `${raft}/follower.ts`,
        find: 'if (state.log.matches(index, term)) {',
        replace: 'if (index > state.log.committed && state.log.matches(index, term)) {',
      },
      {
        file: `${raft}/log.ts`,
        find: "assert(snapshot.index > this.#committed, 'a snapshot must not replace committed entries');",
        replace: '',
      },
    ],
    effect: 'A member replaces its state with an older snapshot.',
    seeds: 200,
  },
  {
    name: 'confirmations-kept-after-a-restart',
    edits: [
      {
        file: `${raft}/progress.ts`,
        find: 'this.match = 0;\n    this.#reset',
        replace: 'this.#reset',
      },
    ],
    effect: 'The leader never sends entries again that a follower has lost with its disk.',
    seeds: 60,
  },
  {
    name: 'forwarded-batch-taken-twice',
    edits: [{ file: `${raft}/raft.ts`, find: 'if (known.has(name)) return false;', replace: '' }],
    effect: 'A forwarded proposal is appended twice if the network duplicates it.',
    seeds: 20,
  },
  {
    name: 'proposed-again-too-early',
    edits: [
      {
        file: `${member}/proposals.ts`,
        find: 'waiting.term !== undefined && waiting.term < term',
        replace: 'waiting.term !== undefined',
      },
    ],
    effect: 'A proposal of the new term is proposed again, and runs twice.',
    seeds: 20,
  },
  {
    name: 'proposed-again-after-a-jump',
    edits: [
      {
        file: `${member}/proposals.ts`,
        find: "if (waiting.term !== undefined) this.#settle(waiting, { ok: false, code: 'leader_changed' });",
        replace: 'if (waiting.term !== undefined) this.#proposeAgain([waiting]);',
      },
    ],
    effect: 'After a snapshot, proposals that it may contain are proposed again.',
    seeds: 20,
  },
  {
    name: 'missed-tick-replayed',
    edits: [
      {
        file: `${member}/member.ts`,
        find: '  #tickDue = false;\n  #closed',
        replace: '  #tickDue = false;\n  #tickedAt = 0;\n  #closed',
      },
      {
        file: `${member}/member.ts`,
        find: 'if (this.#tickDue) this.#doTick();',
        replace: `if (this.#tickDue) {
          const now = this.#clock.monotonicMs();
          const due = this.#tickedAt === 0 ? 1 : Math.round((now - this.#tickedAt) / this.options.tickMs);
          this.#tickedAt = now;
          for (let tick = 0; tick < Math.max(1, due); tick++) this.#doTick();
        }`,
      },
    ],
    effect: 'A resumed member runs all missed ticks at once, and so loses its leader.',
    seeds: 20,
  },
];
