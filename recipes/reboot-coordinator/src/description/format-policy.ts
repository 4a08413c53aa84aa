import { showLimit } from '../policy/records/limit.ts';
import {
  breakAfterOf,
  type FleetPolicy,
  fleetRows,
  type GroupPolicy,
  groupRows,
  type Limit,
  maskPassword,
  policyDefaults,
  type Rows,
  type SettingRow,
  settingWords,
} from '../policy/records/policy-settings.ts';
import { durationOption } from './format-time.ts';

export type Setting = readonly [name: string, value: string];

export function groupSettings(policy: GroupPolicy, group = ''): readonly Setting[] {
  const { canary, canaryForMs = policyDefaults.canaryForMs } = policy;
  const { canaryForMs: _, ...rows } = groupRows;
  const canaryText =
    canary === undefined ? 'none' : `group ${canary}, for ${durationOption(canaryForMs)}`;
  const breakAfter = {
    ...rows.breakAfter,
    default: breakAfterOf(group, { limit: policy.limit, canary }),
  };
  return formatSettings({ ...rows, breakAfter }, { ...policy, canary: canaryText });
}

export function fleetSettings(policy: FleetPolicy): readonly Setting[] {
  return formatSettings(fleetRows, policy);
}

/** Describes the settings that a policy contains: `limit 25%; windows daily 02:00-04:00`. */
export function formatExplicitSettings(kind: 'group' | 'fleet', policy: object): string {
  const rows = Object.entries(kind === 'group' ? groupRows : fleetRows);
  const explicit = Object.fromEntries(rows.filter(([name]) => name in policy));
  return formatSettings(explicit, policy)
    .map((setting) => setting.join(' '))
    .join('; ');
}

function formatSettings(rows: Rows, policy: object): Setting[] {
  const values = new Map<string, unknown>(Object.entries(policy));
  return Object.entries(rows).map(([name, row]) => [
    row.label ?? settingWords(name),
    formatValueOrDefault(row, values.get(name)),
  ]);
}

function formatValueOrDefault(row: SettingRow, value: unknown): string {
  const { default: otherwise, unit, zero } = row;
  const isUnset = value === undefined || (Array.isArray(value) && value.length === 0);
  if (isUnset && otherwise === undefined) return unsetText(row);
  if (value === 0 && zero !== undefined) return zero;
  const text = isUnset ? unsetText(row) : formatSettingValue(row, value);
  return [text, unit, isUnset ? '(default)' : undefined]
    .filter((part) => part !== undefined)
    .join(' ');
}

function formatSettingValue({ kind }: SettingRow, value: unknown): string {
  switch (kind) {
    case 'limit':
      // The cast is safe because the policy was validated when it was read.
      return showLimit(value as Limit);
    case 'duration':
      return durationOption(Number(value));
    case 'pages':
      return (value as readonly string[]).map(maskPassword).join('; ');
    case 'token':
      return `SHA-256 ${String(value).slice(0, 12)}…`;
    default:
      return Array.isArray(value) ? value.join('; ') : String(value);
  }
}

/** Describes a setting that is not set. */
export function unsetText(row: SettingRow): string {
  const { default: value, unset = 'none' } = row;
  if (value === undefined) return unset;
  return typeof value === 'string' ? value : formatSettingValue(row, value);
}

export function settingLines(title: string, settings: readonly Setting[]): string[] {
  const width = Math.max(...settings.map(([name]) => name.length));
  return [title, ...settings.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`)];
}
