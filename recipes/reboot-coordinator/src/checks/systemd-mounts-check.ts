/**
 * The built-in check of local file systems: those that were mounted before an update must be mounted
 * after it. It asks systemd and never touches a mount point, which could hang or trigger a mount.
 */
import { resolve } from 'node:path';
import type { CheckOutcome } from '../agent/check-outcome.ts';
import type { Services } from '../agent/host.ts';
import { isMountUnit } from '../policy/records/stored-host.ts';
import { namesText } from '../system/format-text.ts';
import { textOf } from '../system/host-files.ts';
import { querySystemd, type SystemContext, showUnits, type Unit } from '../system/systemd.ts';

const properties = [
  'Id',
  'What',
  'Where',
  'LoadState',
  'ActiveState',
  'ConditionResult',
  'ConditionTimestampMonotonic',
  'WantedBy',
  'RequiredBy',
  'TriggeredBy',
  'After',
  'SourcePath',
  'NeedDaemonReload',
];
const fstabPath = '/etc/fstab';
const bootTargets = ['local-fs.target', 'multi-user.target'];

/** Returns the units of the fixed, local file systems that are mounted now and at every boot. */
export async function activeMounts(context: SystemContext): Promise<Services> {
  const units = await showUnits(['*.mount'], properties, context);
  if ('fault' in units) return units;
  const names: string[] = [];
  for (const unit of units.value.filter((one) => mountsAtBoot(one) && isMounted(one)))
    if (unit.Id !== undefined && !(await isRemovable(unit, context))) names.push(unit.Id);
  return { names: names.sort() };
}

export async function checkMounts(
  names: readonly string[],
  context: SystemContext,
): Promise<CheckOutcome> {
  const units = await showUnits(names, properties, context);
  if ('fault' in units)
    return { isHealthy: false, why: `cannot determine what is mounted: ${units.fault}` };
  const fstab = await textOf(context.root, fstabPath);
  // An operator may have removed a mount from /etc/fstab, masked it, or made it `noauto`.
  const missing = units.value.filter(
    (one) => mountsAtBoot(one) && !isMounted(one) && !isSkipped(one) && !isRetired(one, fstab),
  );
  if (missing.length === 0) return { isHealthy: true };
  const paths = namesText(missing.map(({ Where, ActiveState }) => `${Where} (${ActiveState})`));
  const advice =
    'mount them, or make any that are not needed noauto and run "systemctl daemon-reload"';
  return { isHealthy: false, why: `file systems are no longer mounted: ${paths}; ${advice}` };
}

/**
 * Goes by dependencies, because a mounted unit's options are the kernel's, without `noauto`.
 * systemd orders every network mount after `remote-fs-pre.target`.
 */
function mountsAtBoot({
  Id = '',
  WantedBy,
  RequiredBy,
  TriggeredBy,
  After = '',
  LoadState,
}: Unit): boolean {
  return (
    isMountUnit(Id) &&
    LoadState === 'loaded' &&
    `${WantedBy} ${RequiredBy}`.split(' ').some((one) => bootTargets.includes(one)) &&
    !TriggeredBy &&
    !After.split(' ').includes('remote-fs-pre.target')
  );
}

/** The result is also `no` if a missing device kept systemd from checking the conditions. */
function isSkipped({ ConditionResult, ConditionTimestampMonotonic: checkedAt }: Unit): boolean {
  return ConditionResult === 'no' && Number(checkedAt) > 0;
}

/** systemd keeps the unit of a line that was removed from fstab until its next reload. */
function isRetired({ Where, SourcePath, NeedDaemonReload }: Unit, fstab: string): boolean {
  if (SourcePath !== fstabPath || NeedDaemonReload !== 'yes' || fstab === '') return false;
  return !fstab.split('\n').some((line) => {
    const [device = '', path = '', , options = ''] = line.trim().split(/\s+/);
    const where = resolve('/', path.replaceAll('\\040', ' '));
    return !device.startsWith('#') && where === Where && !options.split(',').includes('noauto');
  });
}

function isMounted({ ActiveState }: Unit): boolean {
  return ActiveState === 'active' || ActiveState === 'reloading';
}

/** Also looks at the disks below an encrypted or logical volume. */
async function isRemovable({ What = '' }: Unit, context: SystemContext): Promise<boolean> {
  if (!What.startsWith('/dev/')) return false;
  const words = ['lsblk', '--inverse', '--pairs', '--output=RM,TRAN', What];
  const devices = await querySystemd(words, context);
  return 'value' in devices && /RM="1"|TRAN="usb"/.test(devices.value);
}
