/**
 * The built-in check on systemd hosts: services that were running before an update must be running
 * after it.
 */
import type { CheckOutcome } from '../agent/check-outcome.ts';
import type { Services } from '../agent/host.ts';
import { supervisorUnits } from '../policy/diagnosis/supervisors.ts';
import { namesText } from '../system/format-text.ts';
import { isPlannedRestart, restartProperties, settleMs } from '../system/planned-restarts.ts';
import { type SystemContext, showUnits, type Unit } from '../system/systemd.ts';

const properties = [
  ...restartProperties,
  'LoadState',
  'UnitFileState',
  'WantedBy',
  'RequiredBy',
  'UpheldBy',
  'Type',
  'TriggeredBy',
  'BusName',
  'ExecMainCode',
];

/** The value of `ExecMainCode` for a process that exited rather than being killed. */
const exited = '1';
const desktopTarget = 'graphical.target';

/** Returns the services that start at boot and are currently running. */
export async function runningServices(context: SystemContext): Promise<Services> {
  const units = await showUnits(['*.service', '*.target'], properties, context);
  if ('fault' in units) return units;
  const services = units.value.filter(({ Id }) => Id?.endsWith('.service'));
  if (services.length === 0) return { fault: 'systemctl show listed no services' };
  // A server never reaches the desktop's target, so D-Bus has started such a service on demand.
  const isDesktop = units.value.find(({ Id }) => Id === desktopTarget)?.ActiveState === 'active';
  const expected = services.filter(
    (one) => startsAtBoot(one) && (isDesktop || !isDesktopBusService(one)),
  );
  const running: Unit[] = [];
  for (const unit of expected.filter((one) => one.LoadState === 'loaded'))
    if (isRunning(unit) || (await isPlannedRestart(unit, context))) running.push(unit);
  return { names: running.flatMap((unit) => unit.Id ?? []).sort() };
}

/** Returns the unit of a process supervisor or container engine that starts at boot, if any. */
export async function enabledSupervisor(context: SystemContext): Promise<string | undefined> {
  const units = await showUnits(supervisorUnits, properties, context);
  return 'fault' in units ? undefined : units.value.find(startsAtBoot)?.Id;
}

export async function checkServices(
  names: readonly string[],
  context: SystemContext,
): Promise<CheckOutcome> {
  const units = await showUnits(names, properties, context);
  if ('fault' in units || units.value.length === 0) {
    const fault = 'fault' in units ? units.fault : 'systemctl show printed nothing';
    return { isHealthy: false, why: `cannot determine whether the services are running: ${fault}` };
  }
  const faults: string[] = [];
  // An update may have removed a service, and an operator may have disabled it.
  for (const unit of units.value.filter(isEnabled)) {
    const fault = faultOf(unit);
    if (fault !== undefined && !(await isPlannedRestart(unit, context))) faults.push(fault);
  }
  if (faults.length === 0) return { isHealthy: true };
  const advice = 'start them, or disable or mask any that are not needed';
  return {
    isHealthy: false,
    why: `services that ran before are no longer running: ${namesText(faults)}; ${advice}`,
  };
}

/**
 * Returns whether a unit is enabled. That includes units that a generator enables at every boot,
 * such as init scripts, containers and PostgreSQL clusters.
 */
function isEnabled(unit: Unit): boolean {
  const { LoadState: load, UnitFileState: state = '' } = unit;
  // systemd reports a unit as disabled if only a file in /usr enables it, as OS images do.
  if (state === 'disabled') return startersOf(unit).includes('multi-user.target');
  return load !== 'not-found' && ['enabled', 'enabled-runtime', 'generated'].includes(state);
}

function startersOf({ WantedBy, RequiredBy, UpheldBy }: Unit): string[] {
  return [WantedBy, RequiredBy, UpheldBy].flatMap((names) => (names ? names.split(' ') : []));
}

function startsAtBoot(unit: Unit): boolean {
  return isEnabled(unit) && startersOf(unit).length > 0;
}

function isDesktopBusService(unit: Unit): boolean {
  return Boolean(unit.BusName) && startersOf(unit).every((one) => one === desktopTarget);
}

function isRunning(unit: Unit): boolean {
  if (unit.Type === 'oneshot') return unit.ActiveState === 'active';
  return unit.SubState === 'running' && !hasJustRestarted(unit);
}

function faultOf(unit: Unit): string | undefined {
  const { Id: name, ActiveState: state, SubState: step } = unit;
  // A oneshot service passes unless it has failed, because it may still be running or be skipped
  // once its work is done.
  if (unit.Type === 'oneshot')
    return state === 'failed' || step === 'auto-restart' ? `${name} (failed)` : undefined;
  if (step === 'running' || state === 'reloading') {
    return hasJustRestarted(unit) ? `${name} (restarted ${unit.NRestarts} times)` : undefined;
  }
  if (hasCompleted(unit)) return undefined;
  return `${name} (${state === 'failed' ? state : step})`;
}

function hasJustRestarted(unit: Unit): boolean {
  // systemd's timestamp is in microseconds, on the same monotonic clock as `hrtime`.
  const nowMs = Number(process.hrtime.bigint() / 1_000_000n);
  const activeMs = nowMs - Number(unit.ActiveEnterTimestampMonotonic) / 1_000;
  return Number(unit.NRestarts) > 0 && activeMs < settleMs;
}

/**
 * Returns whether a service has finished its work. A daemon that exits counts as dead even with
 * exit code 0, unless a socket, a timer or D-Bus restarts it on demand.
 */
function hasCompleted(unit: Unit): boolean {
  const isOver = unit.SubState === 'dead' || unit.SubState === 'exited';
  if (!isOver || unit.Result !== 'success') return false;
  if (unit.ExecMainCode !== exited) return false;
  const isDaemon = /^(forking|notify)/.test(unit.Type ?? '') || unit.Restart !== 'no';
  return !isDaemon || Boolean(unit.TriggeredBy || unit.BusName);
}
