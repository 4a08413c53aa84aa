import type { PackageLists } from '../../agent/host.ts';
import { aptChangedAt, refreshLists } from './apt.ts';
import { packageObstacle, recentActivity } from './package-state.ts';

/** apt's package lists on a host whose agent installs nothing, and so never refreshes them. */
export function aptLists(env: NodeJS.ProcessEnv): PackageLists {
  let ownChangeAt: number | undefined;
  return {
    async refresh(signal) {
      const running = await packageObstacle('/');
      if (running?.cause === 'installing') return running.why;
      // Refreshing locks the lists, which could make a script's next command fail.
      const changedAt = await aptChangedAt();
      const recent = changedAt === ownChangeAt ? undefined : await recentActivity('/', changedAt);
      if (recent !== undefined) return recent.why;
      const fault = await refreshLists(env, signal);
      ownChangeAt = await aptChangedAt();
      return fault;
    },
  };
}
