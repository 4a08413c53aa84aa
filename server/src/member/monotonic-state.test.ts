import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MonotonicState } from './monotonic-state.ts';

test("Raft's counters may stay or grow, but not go back", () => {
  for (const [term, committed, applied, message] of [
    [4, 10, 8, 'the term went back from 5 to 4'],
    [5, 9, 8, 'the commit index went back from 10 to 9'],
    [6, 11, 7, 'the applied index went back from 8 to 7'],
    [5, 10, 11, 'entry 11 was applied before it was committed'],
  ]) {
    const state = new MonotonicState();
    for (const _ of [1, 2]) state.checkRaft({ term: 5, committed: 10 }, 8);
    assert.throws(() => state.checkRaft({ term, committed }, applied), { message });
  }
});

test('only a snapshot may lower the revisions', () => {
  for (const [change, message] of [
    [{ revision: 9 }, 'the revision went back from 10 to 9'],
    [{ compactRevision: 4 }, 'the compacted revision went back from 5 to 4'],
    [{ compactRevision: 11 }, 'revision 11 was compacted before it existed'],
  ]) {
    const [state, store] = [new MonotonicState(), { revision: 10, compactRevision: 5 }];
    state.checkStore({ revision: 20, compactRevision: 15 });
    state.checkStore(store);
    assert.throws(() => state.checkStore(Object.assign(store, change)), { message });
  }
});
