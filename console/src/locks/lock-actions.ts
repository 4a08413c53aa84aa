import type { FreeOutcome, LockHolder } from '@lockstep/locks';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { viewAddress } from '../page/address.ts';
import { countOf, secondsText } from '../page/wording.ts';
import type { ShownLock } from './lock-board.ts';
import { clientText, type LockClient, recipes } from './lock-state.ts';

/** A longer wait for a lock needs attention. */
const longWaitMs = 5 * 60_000;

const outcomes: Readonly<Record<FreeOutcome, string>> = {
  gone: 'had left already. Nothing was changed.',
  stopped: 'has stopped, and holds the lock no more.',
  removed: 'holds the lock no more, but may still work: stop that process.',
};

/** A leader is not released, because it would campaign again at once. */
export function isHolder(client: LockClient): client is LockHolder {
  return !('inOffice' in client);
}

/** Does what `lockstep unlock` does. */
export function release(name: string, holder: LockHolder): Action {
  const who = clientText(holder);
  return {
    label: 'Release',
    title: `Take the lock ${name} from ${who}`,
    effects: [
      holder.process === undefined
        ? 'The holder is another program or version 1.0. It cannot be told first, and loses the lock at once.'
        : 'The holder is told to stop, and has the time of its lease for that.',
      'Then the next client in the queue gets the lock.',
    ],
    risk: 'A holder that does not stop may still work when the next holder starts.',
    key: holder.key,
    deed: `took the lock ${name} from ${who}`,
    async run({ client, by, begun }) {
      const onTold = (waitMs: number): void =>
        begun(
          `The holder was told to stop, and has ${secondsText(waitMs / 1000)}. Keep this page open until then.`,
          `told ${who} to give up the lock ${name}`,
        );
      const { freeLock } = await recipes.load();
      const outcome = await freeLock(client, holder, { by, onTold });
      const sentence = `${who} ${outcomes[outcome]}`;
      return outcome === 'gone' ? { nothingDone: sentence } : sentence;
    },
  };
}

/** Returns since when the first client has waited, if that is long. Candidates of an election may wait for ever. */
export function longWaitOf({ kind, state }: ShownLock, now: number): number | undefined {
  const since = state?.waiting[0]?.since?.getTime();
  const isLong = kind !== 'election' && since !== undefined && now - since > longWaitMs;
  return isLong ? since : undefined;
}

export function lockConcerns(lock: ShownLock, now: number): Concern[] {
  const since = longWaitOf(lock, now);
  if (since === undefined || lock.state === undefined) return [];
  const {
    name,
    state: { holders, waiting },
  } = lock;
  const [only, other] = holders.filter(isHolder);
  const who =
    only && !other ? `${clientText(only)} holds it` : `It has ${countOf(holders.length, 'holder')}`;
  return [
    {
      level: 'warn',
      title: `Long wait for the lock ${name}`,
      address: viewAddress('locks', name),
      detail: `${who}, and ${countOf(waiting.length, 'client waits', 'clients wait')}.`,
      since,
      actions: only && !other ? [release(name, only)] : [],
    },
  ];
}
