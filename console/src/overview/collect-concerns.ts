import type { ConsoleState } from '../console-state.ts';
import { jobConcern } from '../jobs/job-actions.ts';
import { lockConcern } from '../locks/lock-actions.ts';
import type { Checked } from '../locks/locks-model.ts';
import type { ClusterModel } from '../members/cluster-model.ts';
import { alarmMeanings } from '../members/notices-view.ts';
import { viewAddress } from '../page/url-fragment.ts';
import type { Concern } from './concern.ts';

/**
 * Returns what needs an operator: failures first, then in the order members, hosts, jobs, locks.
 */
export function concernsOf({ cluster, fleet, locks: { checked } }: ConsoleState): Concern[] {
  return [
    ...memberConcerns(cluster),
    ...(fleet?.concerns ?? []),
    ...(checked ? jobAndLockConcerns(checked) : []),
  ].sort((a, b) => Number(b.level === 'bad') - Number(a.level === 'bad'));
}

/** Every redraw counts the concerns, of which there can be thousands. */
const cached = new WeakMap<Checked, readonly Concern[]>();

function jobAndLockConcerns(checked: Checked): readonly Concern[] {
  const known = cached.get(checked);
  if (known !== undefined) return known;
  const jobsByName = Map.groupBy(checked.jobs, ({ name }) => name);
  const concerns = [...checked.jobs, ...checked.locks].flatMap((one) => {
    const problems = checked.problems.get(one);
    if (problems?.[0] === undefined) return [];
    if (one.type === 'job')
      return jobConcern(one.job, problems, jobsByName.get(one.name)?.length !== 1) ?? [];
    return one.type === 'queue' ? lockConcern(one, problems[0]) : [];
  });
  cached.set(checked, concerns);
  return concerns;
}

/**
 * Returns the cluster's problems. The console has no actions for members, so the text says what to
 * do.
 */
function memberConcerns({ status, members, down }: ClusterModel): Concern[] {
  const concern = (title: string, detail: string, since?: number): Concern => ({
    level: 'bad',
    title,
    address: viewAddress('members'),
    detail,
    since,
    actions: [],
  });
  const advice =
    'Restart it on its host. If the host is gone for good, replace the member (see "lockstep member --help").';
  const nameOf = (id: string): string =>
    members.find(({ memberId }) => memberId === id)?.name ?? id;
  return [
    ...(status?.leaderId === null
      ? [
          concern(
            'The cluster has no leader',
            'Writes will fail until a majority of members can reach each other.',
          ),
        ]
      : []),
    ...down.map(({ member, state, since, reason }) =>
      concern(
        `Member ${member.name || member.peerAddress} is ${state}`,
        state === 'down' ? advice : `Check its host and its log, because ${reason}.`,
        since,
      ),
    ),
    ...(status?.alarms ?? []).map(({ memberId, alarm }) =>
      concern(`Member ${nameOf(memberId)} has raised a ${alarm} alarm`, alarmMeanings[alarm]),
    ),
  ];
}
