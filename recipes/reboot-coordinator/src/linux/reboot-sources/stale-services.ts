/** What the sources that look for services with outdated code have in common. */
import type { Need } from '../../agent/host.ts';
import { namesText } from '../../system/format-text.ts';
import { timerJobs } from '../../system/timer-jobs.ts';
import {
  isSinceBoot,
  packageObstacle,
  packagesChangedAt,
  recentActivity,
} from '../packages/package-state.ts';
import type { Source, SourceContext } from './reboot-source.ts';

/** Upgrading Lockstep has its own restart sequence, and must not reboot the fleet. */
const ownUnits = ['lockstep.service', 'lockstep-reboot-agent.service', 'lockstep-nginx.service'];
/**
 * How long a result other than `no` is cached. An operator may restart the services manually, and
 * errors may be transient.
 */
const cacheMs = 10 * 60_000;

type Scan = Need & { readonly services?: readonly string[] };

interface PackageState {
  readonly changedAt: number;
  /** Whether the package manager had been quiet for a while. */
  readonly isSettled: boolean;
}

interface CachedScan extends PackageState {
  readonly until: number;
  readonly need: Need;
}

/**
 * Returns a source that requests a reboot while services are running outdated code. The scan
 * covers every process, so the result is cached until packages change.
 */
export function staleServicesSource(
  name: string,
  scan: (context: SourceContext) => Promise<Scan>,
  now: () => number = () => performance.now(),
): Source {
  let last: CachedScan | undefined;
  return {
    name,
    findsReplacedCode: true,
    async ask(context) {
      const changedAt = await packagesChangedAt(context.root);
      // Skip the scan unless packages have changed in this boot. Anything that it reports
      // without an update would reappear after every reboot.
      if (!(await isSinceBoot(context.root, changedAt))) return { needed: 'no' };
      const isSettled = (await recentActivity(context.root, changedAt)) === undefined;
      const packages = { changedAt, isSettled };
      if (last !== undefined && isCurrent(last, packages, context.isDecisive === true, now()))
        return last.need;
      const obstacle = await packageObstacle(context.root);
      if (obstacle !== undefined) return { needed: 'unknown', why: obstacle.why };
      const found = await scan(context);
      const need = await withoutTimerJobs(found, context);
      // Keep scanning while a timer's job runs outdated code.
      const until = found.needed === 'no' ? Number.POSITIVE_INFINITY : now() + cacheMs;
      if (!context.signal.aborted) last = { ...packages, until, need };
      return need;
    },
  };
}

function isCurrent(
  cached: CachedScan,
  { changedAt, isSettled }: PackageState,
  isDecisive: boolean,
  now: number,
): boolean {
  if (cached.changedAt !== changedAt) return false;
  // Only a change of packages can make current code outdated.
  if (cached.until === Number.POSITIVE_INFINITY) return true;
  // Scan again after the quiet period, in which the services are often restarted.
  return !isDecisive && now < cached.until && cached.isSettled === isSettled;
}

/** A timer's job needs no reboot, because it ends by itself. */
async function withoutTimerJobs(
  { services, ...need }: Scan,
  context: SourceContext,
): Promise<Need> {
  if (services === undefined) return need;
  const jobs = await timerJobs(context);
  const running = jobs.filter(({ ActiveState }) => ActiveState === 'activating');
  return needFor(services.filter((one) => running.every(({ Id }) => Id !== one)));
}

export function needOfServices(stale: readonly string[]): Scan {
  const services = stale.filter((name) => !ownUnits.includes(name));
  return services.length === 0 ? { needed: 'no' } : { ...needFor(services), services };
}

function needFor(names: readonly string[]): Need {
  if (names.length === 0) return { needed: 'no' };
  return { needed: 'yes', reason: `services run replaced code: ${namesText(names)}` };
}
