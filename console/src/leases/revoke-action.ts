import { jobOfKey } from '@lockstep/client/internal';
import { type ByteString, textFromBytes } from '@lockstep/client/internal/protocol';
import { queueOfEntry } from '@lockstep/locks/internal/name';
import type { Action } from '../actions/action.ts';
import { keyText } from '../page/key-text.ts';
import { bytesOf } from '../page/previews.ts';
import { countOf, countText } from '../page/quantities.ts';
import type { ShownLease } from './read-leases.ts';

const namesShown = 10;

type Lease = Pick<ShownLease, 'id' | 'name'>;
type Subject = 'lock' | 'election' | 'job' | 'job record' | 'key';

/** Something that is lost with a lease. */
interface Loss {
  readonly subject: Subject;
  readonly name: string;
}

const consequences: Readonly<Record<Subject, (count: number) => string>> = {
  lock: (count) => `Its client will lose, or stop waiting for, ${countOf(count, 'lock')}`,
  election: (count) => `Its client will drop out of ${countOf(count, 'election')}`,
  job: (count) => `Its client will lose its place in ${countOf(count, 'job')}`,
  'job record': (count) =>
    `The history of ${countOf(count, 'job')} will be deleted, including any failures`,
  key: (count) => `${countOf(count, 'key')} will be deleted`,
};

/** Returns the action that revokes a lease. It asks again if the lease has gained anything. */
export function revokeAction(lease: ShownLease): Action {
  const losses = lossesOf(lease, lease.keys);
  const known = new Set(losses.keys());
  const action = actionFor(lease, [...losses.values()]);
  return {
    ...action,
    async current(client) {
      const found = await client.leases.timeToLive(lease.id, { keys: true });
      if (found === undefined) return [];
      const now = lossesOf(lease, found.keys.map(bytesOf));
      if (now.keys().every((id) => known.has(id))) return [action];
      // Ask only once more, because the lease of a busy client never stands still.
      const updated = actionFor(lease, [...now.values()]);
      const more = 'This lease keeps changing. Anything else that it has by then is lost too.';
      return [{ ...updated, effects: [...updated.effects, more] }];
    },
  };
}

function lossesOf({ id }: Lease, keys: readonly ByteString[]): ReadonlyMap<string, Loss> {
  const losses = keys.toSorted().map((key): Loss => {
    const wireKey = textFromBytes(key) ?? '';
    const job = wireKey.endsWith('.once/runs') ? jobOfKey(wireKey) : undefined;
    if (job !== undefined) return { subject: 'job record', name: job };
    const queue = queueOfEntry({ wireKey, lease: id });
    if (queue === undefined) return { subject: 'key', name: keyText(key) };
    const { name, kind } = queue;
    return { subject: kind === 'election' || kind === 'job' ? kind : 'lock', name };
  });
  return new Map(losses.map((loss) => [`${loss.subject} ${loss.name}`, loss]));
}

function actionFor({ id, name }: Lease, losses: readonly Loss[]): Action {
  const groups = [...Map.groupBy(losses, ({ subject }) => subject)];
  const counts = groups.map(([subject, { length }]) => countOf(length, subject)).join(', ');
  const lease = losses.length === 0 ? name : `the lease for ${name}`;
  const effects = groups.map(
    ([subject, group]) => `${consequences[subject](group.length)}: ${namesOf(group)}.`,
  );
  return {
    label: 'Revoke',
    title: `Revoke ${lease}`,
    effects: losses.length === 0 ? ['It has no keys.'] : effects,
    fullList: groups.some(([, { length }]) => length > namesShown)
      ? groups.flatMap(([subject, group]) => group.map((one) => `${subject} ${one.name}`))
      : undefined,
    risk: losses.some(({ subject }) => subject !== 'key' && subject !== 'job record')
      ? 'The next waiters will take over before this client has stopped, so both may be running at the same time. To release just one lock and notify its holder first, use the Locks page.'
      : undefined,
    deed: `revoked ${lease}${losses.length > 1 ? ` (${counts})` : ''}`,
    async run({ client }) {
      await client.leases.revoke(id);
      return `Revoked ${lease}.`;
    },
  };
}

function namesOf(losses: readonly Loss[]): string {
  const names = losses.slice(0, namesShown).map(({ name }) => name);
  const more = losses.length - names.length;
  return `${names.join(', ')}${more > 0 ? ` and ${countText(more)} more` : ''}`;
}
