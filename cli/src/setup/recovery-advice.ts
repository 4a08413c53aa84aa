/** Advice that leads an operator to the most complete copy of a cluster's data. */
import type { Paths } from '../host-files/paths.ts';
import { scheduledBackups } from '../host-files/scheduled-backups.ts';

/** Returns undefined if this host has no local backup, or if they can't be listed. */
export async function newestLocalBackup({ backups }: Paths): Promise<string | undefined> {
  return (await scheduledBackups(backups).catch(() => [])).at(-1);
}

export function restoreHint(backup: string | undefined): string {
  const command = `"lockstep member init --restore ${backup ?? 'BACKUP'}"`;
  return backup === undefined ? command : `${command} (the newest backup on this host)`;
}

export async function lostClusterHint(paths: Paths): Promise<string> {
  return `if a majority is lost but a member still has its data, see "lockstep member recover --help"; if none has, run ${restoreHint(await newestLocalBackup(paths))}`;
}

/** For a member that has started over with an empty store, although it had this backup. */
export function unusedBackupWarnings({ member }: Paths, backup: string | undefined): string[] {
  if (backup === undefined) return [];
  return [
    `this member had lost its data, so the store is now empty. To restore the newest backup on this host, run:\n  systemctl stop lockstep && lockstep snapshot restore ${backup} --config ${member} && systemctl start lockstep`,
  ];
}

/** Returns the steps for a cluster whose members can no longer reach each other. */
export function recoverySteps({ ca, caKey, admin }: Paths, dataDir: string): string[] {
  return [
    'if the other members are lost or have moved too, recover the most advanced one, which may not be this one:',
    `  1. on every host that still has its data, stop lockstep and run "lockstep member recover --data-dir ${dataDir}"`,
    '  2. compare the results as they explain, and add --yes on the most advanced host only',
    `  3. if that host has no CA key, copy ${ca}, ${caKey} and ${admin} to it from the host where you ran init`,
    '  4. run "lockstep member init --address NEW" there, then invite the other hosts',
  ];
}
