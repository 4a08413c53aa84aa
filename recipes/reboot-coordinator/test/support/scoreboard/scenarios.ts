import { canaryLag } from './canary-lag.ts';
import { canaryPeriods } from './canary-periods.ts';
import { disks } from './disks.ts';
import { failures } from './failures.ts';
import { holds } from './holds.ts';
import { outages } from './outages.ts';
import { windows } from './windows.ts';

export const scenarios = {
  ...failures,
  ...outages,
  ...windows,
  ...canaryLag,
  ...canaryPeriods,
  ...disks,
  ...holds,
};
