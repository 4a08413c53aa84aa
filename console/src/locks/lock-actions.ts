import type { ObservedQueue, Problem, QueueClient } from '@lockstep/election/internal';
import type { FreeOutcome, LockHolder } from '@lockstep/locks';
import type { Action } from '../actions/action.ts';
import type { Concern } from '../overview/concern.ts';
import { countOf } from '../page/quantities.ts';
import { secondsText } from '../page/times.ts';
import { viewAddress } from '../page/url-fragment.ts';
import { clientText, recipes } from './lock-state.ts';

const outcomes: Readonly<Record<FreeOutcome, string>> = {
  gone: 'had already given up the lock. Nothing was changed.',
  stopped: 'has stopped and released the lock.',
  removed: 'no longer holds the lock but may still be running. Stop that process.',
};

/**
 * Tells lock clients from election candidates. A leader can't be forced to release, because it
 * would immediately campaign again.
 */
export function isHolder(client: QueueClient): client is LockHolder {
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
        ? 'The holder is a third-party client, so it cannot be notified and will lose the lock immediately.'
        : 'The holder will be asked to stop, and has up to one lease TTL to do so.',
      successionText(holder),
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

function successionText(holder: LockHolder): string {
  if ('weight' in holder) return 'Its permits will then go to the next waiters in the queue.';
  return 'mode' in holder && holder.mode === 'read'
    ? 'A waiting writer will get the lock once all readers have released it.'
    : 'The next waiter in the queue will then get the lock.';
}

export function lockConcern(queue: ObservedQueue, { kind, since }: Problem): Concern {
  const { name, state } = queue;
  const { holders, waiting } = state;
  const common = { address: viewAddress('locks', name), since: since?.getTime() };
  if (kind === 'hung') {
    const hung = recipes.now?.hungHoldersOf(queue) ?? [];
    const who = [...new Set(hung.map(({ holder }) => clientText(holder)))].join(' and ');
    return {
      level: 'bad',
      title: `The ${queue.kind === 'election' ? 'leader' : 'holder'} of ${name} may be hung`,
      detail: `The event loop of ${who} is blocked. End that process, or set maxMs if the block is expected.`,
      actions: [],
      ...common,
    };
  }
  if (kind === 'no-leader') {
    const detail = `It has ${countOf(waiting.length, 'candidate')}, but the first has not taken over.`;
    return {
      level: 'bad',
      title: `Election ${name} has no leader`,
      detail,
      actions: [],
      ...common,
    };
  }
  const [only, other] = holders.filter(isHolder);
  const asked = only?.freedBy === undefined ? '' : ` although ${only.freedBy} asked it to stop`;
  const who =
    only && !other
      ? `${clientText(only)} holds it${asked}`
      : `It has ${countOf(holders.length, 'holder')}`;
  return {
    level: 'warn',
    title: `Long wait for the lock ${name}`,
    detail: `${who}, and ${countOf(waiting.length, 'client is', 'clients are')} waiting.`,
    actions: only && !other ? [releaseAction(name, only)] : [],
    ...common,
  };
}
