import { createHash } from 'node:crypto';
import type { Change, FleetPolicy, GroupPolicy } from '@lockstep/reboot-coordinator';
import {
  fleetRows,
  groupRows,
  isList,
  type Rows,
  type SettingKind,
  type SettingRow,
} from '@lockstep/reboot-coordinator/internal/description';
import { parseLimit, Schedule, storedCalendar } from '@lockstep/reboot-coordinator/internal/policy';
import { durationMs, readFileArgument, UsageError, wholeNumber } from '../../framework/index.ts';
import { orUsageError } from '../usage-errors.ts';
import { optionNames, type SettingOptions } from './setting-options.ts';

/** Converts CLI options to a change of a group's policy. @throws UsageError */
export function groupChange(options: SettingOptions): Promise<Change<GroupPolicy>> {
  return changeOf(groupRows, options);
}

/** Converts CLI options to a change of the fleet's policy. @throws UsageError */
export function fleetChange(options: SettingOptions): Promise<Change<FleetPolicy>> {
  return changeOf(fleetRows, options);
}

/** Returns the URLs of `--notify`; undefined if the webhooks stay as they are. @throws InvalidError */
export async function webhooksIn({
  notify,
}: SettingOptions): Promise<readonly string[] | undefined> {
  if (notify === false) return [];
  if (!Array.isArray(notify)) return undefined;
  const { webhookUrl } = await import('@lockstep/reboot-coordinator/internal/node');
  for (const url of notify) webhookUrl(url);
  return notify;
}

async function changeOf(rows: Rows, options: SettingOptions): Promise<object> {
  const change: Record<string, unknown> = {};
  for (const [name, row] of Object.entries(rows)) {
    const { set, remove } = optionNames(name, row);
    const given = options[keyOf(set)];
    const isGiven = given !== undefined && typeof given !== 'boolean';
    if (row.remove !== undefined && options[keyOf(remove.replace('--no-', '--'))] === false) {
      if (isGiven) throw new UsageError(`${set} and ${remove} cannot be used together`);
      change[name] = isList(row) ? [] : undefined;
    } else if (isGiven) {
      change[name] = await readers[row.kind](given, set, row);
    }
  }
  orUsageError(() => Schedule.of(storedCalendar(change))); // Reports invalid windows and time zones before a request is sent.
  return change;
}

/** Returns the name by which commander passes an option. */
function keyOf(flag: string): string {
  return flag.slice(2).replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

type Reader = (given: string | readonly string[], flag: string, row: SettingRow) => unknown;

const asGiven: Reader = (given) => given;

const readers: Readonly<Record<SettingKind, Reader>> = {
  limit: (given, flag) => orUsageError(() => parseLimit(String(given)), flag),
  duration: (given, flag, { least = 0 }) =>
    least === 0 && /^0+(ms|s|m|h|d)?$/.test(String(given)) ? 0 : durationMs(String(given), flag),
  count: (given, flag, { least }) => wholeNumber(String(given), flag, least),
  integer: (given, flag) => {
    if (/^-?\d+$/.test(String(given)) && Number.isSafeInteger(Number(given))) return Number(given);
    throw new UsageError(`${flag} is "${given}"; it must be a whole number`);
  },
  windows: asGiven,
  checks: async (given, flag) => {
    const { parseCheck } = await import('@lockstep/reboot-coordinator/internal/node');
    for (const one of given) orUsageError(() => parseCheck(one), flag);
    return given;
  },
  conditions: async (given, flag) => {
    const { parseCondition } = await import('@lockstep/reboot-coordinator/internal/node');
    for (const one of given) orUsageError(() => parseCondition(one), flag);
    return given;
  },
  pages: async (given, flag) => {
    const { pageUrl } = await import('@lockstep/reboot-coordinator/internal/node');
    for (const one of given) orUsageError(() => pageUrl(one), flag);
    return [...new Set(given)];
  },
  events: (given, flag) => {
    if (given === 'all' || given === 'incidents') return given;
    throw new UsageError(`${flag} is "${given}"; it must be all or incidents`);
  },
  zone: asGiven,
  group: asGiven,
  token: (given, flag) => tokenHashIn(String(given), flag),
};

async function tokenHashIn(file: string, flag: string): Promise<string> {
  const text = `${await readFileArgument(file, flag)}`;
  const secret = text.trim();
  if (secret === '') throw new UsageError(`${flag} ${file} is empty`);
  if (/\s/.test(secret)) throw new UsageError(`${flag} ${file} must contain a single word`);
  return createHash('sha256').update(secret).digest('hex');
}
