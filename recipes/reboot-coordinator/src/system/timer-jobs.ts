/** The one-shot jobs that systemd's timers start, such as backups. */
import { reachesSystemd, type SystemContext, showUnits, type Unit } from './systemd.ts';

const properties = ['Id', 'Type', 'RemainAfterExit', 'ActiveState'];

/** Returns these jobs, running or not. A service of any other kind may be a daemon. */
export async function timerJobs(context: SystemContext): Promise<readonly Unit[]> {
  if (!(await reachesSystemd(context))) return [];
  // Ask for the services by name, because a pattern matches only active units.
  const timers = await showUnits(['*.timer'], ['Unit'], context);
  const names = 'fault' in timers ? [] : timers.value.flatMap(({ Unit }) => Unit ?? []);
  const units = names.length === 0 ? undefined : await showUnits(names, properties, context);
  if (units === undefined || 'fault' in units) return [];
  return units.value.filter((one) => one.Type === 'oneshot' && one.RemainAfterExit === 'no');
}
