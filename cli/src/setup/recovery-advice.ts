/** Advice that leads an operator to the most complete copy of a cluster's data. */
import type { Paths } from '../host-files/paths.ts';

export const lostClusterHint =
  'if a majority is lost but a member still has its data, see "lockstep member recover --help"; if none has, run "lockstep member init --restore BACKUP"';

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
