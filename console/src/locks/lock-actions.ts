import type { FreeOutcome, LockHolder } from '@lockstep/locks';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { countOf, secondsText } from '../page/format.ts';
import { viewAddress } from '../page/url-fragment.ts';
import { clientText, type LockClient, recipes } from './lock-state.ts';
import type { ShownLock } from './locks-model.ts';

/** A lock is reported as needing attention once a client has waited this long. */
const longWaitMs = 5 * 60_000;

const outcomes: Readonly<Record<FreeOutcome, string>> = {
  gone: 'had already given up the lock. Nothing was changed.',
  stopped: 'has stopped and released the lock.',
  removed: 'no longer holds the lock but may still be running. Stop that process.',
};

/**
 * Tells lock clients from election candidates. A leader can't be forced to release, because it
 * would immediately campaign again.
 */
export function isHolder(client: LockClient): client is LockHolder {
  return !('inOffice' in client);
}

/** Returns the action that forces a holder to release its lock, like `lockstep unlock`. */
export function releaseAction(name: string, holder: LockHolder): Action {
  const who = clientText(holder);
  return {
    label: 'Release',
    title: `Release the lock ${name} held by ${who}`,
    effects: [
      holder.process === undefined
        ? 'The holder is a third-party client or runs Lockstep 1.0, so it cannot be notified and will lose the lock immediately.'
        : 'The holder will be asked to stop, and has up to one lease TTL to do so.',
      'The next waiter in the queue will then get the lock.',
    ],
    risk: 'If the holder does not stop, it may still be running when the next one starts.',
    key: holder.key,
    deed: `released the lock ${name} held by ${who}`,
    async run({ client, by, begun }) {
      const onTold = (waitMs: number): void =>
        begun(
          `The holder has been notified and has ${secondsText(waitMs / 1000)} to stop. Keep this page open until then.`,
          `asked ${who} to release the lock ${name}`,
        );
      const { freeLock } = await recipes.load();
      const outcome = await freeLock(client, holder, { by, onTold });
      const sentence = `${who} ${outcomes[outcome]}`;
      return outcome === 'gone' ? { nothingDone: sentence } : sentence;
    },
  };
}

/**
 * Returns when the first waiter began waiting, if that was long ago. Election candidates may wait
 * forever.
 */
export function longWaitSince({ kind, state }: ShownLock, now: number): number | undefined {
  const since = state?.waiting[0]?.since?.getTime();
  const isLong = kind !== 'election' && since !== undefined && now - since > longWaitMs;
  return isLong ? since : undefined;
}

export function lockConcerns(lock: ShownLock, now: number): Concern[] {
  const since = longWaitSince(lock, now);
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
      detail: `${who}, and ${countOf(waiting.length, 'client is', 'clients are')} waiting.`,
      since,
      actions: only && !other ? [releaseAction(name, only)] : [],
    },
  ];
}
