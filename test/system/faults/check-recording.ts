import { checkHistory } from '../../support/checkers/check-history.ts';
import { Violation } from '../../support/checkers/violation.ts';
import type { Recording } from './history-file.ts';
import { lostWrites } from './lost-writes.ts';
import { anyMember } from './watchers.ts';

export interface RecordingReport {
  readonly violations: readonly string[];
  readonly acknowledged: number;
  readonly lost: number;
  /** The number of operations that were found linearizable. */
  readonly checked: number;
  readonly unknownWrites: number;
  readonly expiries: number;
  readonly watchEvents: number;
  readonly watchSessions: number;
}

const examplesMax = 5;

export function checkRecording({ history, states }: Recording): RecordingReport {
  const violations: string[] = [];
  const { acknowledged, lost } = lostWrites(history, states);
  violations.push(...lost.slice(0, examplesMax).map((what) => `lost: ${what}`));
  violations.push(...differences(states));
  violations.push(...keysWithLease(states));
  violations.push(...failedWatches(history));
  const none = { checked: 0, unknownWrites: 0, expiries: 0, watchEvents: 0, watchSessions: 0 };
  const report = checked(history, violations) ?? none;
  const { unknownWrites, expiries, watchEvents, watchSessions } = report;
  return {
    violations,
    acknowledged,
    lost: lost.length,
    checked: report.checked,
    unknownWrites,
    expiries,
    watchEvents,
    watchSessions,
  };
}

function checked(
  history: Recording['history'],
  violations: string[],
): ReturnType<typeof checkHistory> | undefined {
  try {
    return checkHistory(history);
  } catch (error) {
    const isViolation = error instanceof Violation;
    violations.push(isViolation ? error.message : `the checkers failed: ${String(error)}`);
    return undefined;
  }
}

/** A client that reconnects automatically must continue its watch through every fault. */
function failedWatches({ watchers }: Recording['history']): string[] {
  return watchers.flatMap(({ name, sessions }) =>
    sessions
      .filter(({ member }) => member === anyMember)
      .flatMap(({ items }) => items)
      .flatMap((item) =>
        item.type === 'ended' && !['closed', 'compacted'].includes(item.reason)
          ? [`the watch of the ${name} failed with ${item.reason}`]
          : [],
      ),
  );
}

/** Members at the same log entry must have the same state and hash. */
function differences(states: Recording['states']): string[] {
  const [first, ...rest] = states;
  return rest
    .filter(
      ({ hash, revision, pairs }) =>
        hash !== first?.hash ||
        revision !== first.revision ||
        JSON.stringify(pairs) !== JSON.stringify(first.pairs),
    )
    .map(({ member }) => `the final states of ${first?.member} and ${member} differ`);
}

/** The states were read after all leases had expired, so no key may have a lease. */
function keysWithLease(states: Recording['states']): string[] {
  const [first] = states;
  const left = first?.pairs.filter(({ lease }) => lease !== undefined) ?? [];
  return left
    .slice(0, examplesMax)
    .map(({ key, lease }) => `${key} still exists after its lease ${lease} expired`);
}
