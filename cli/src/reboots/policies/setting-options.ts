/** The options that set and remove the settings of policies. */

import {
  isList,
  type Rows,
  type SettingKind,
  type SettingRow,
  settingWords,
  unsetText,
} from '@lockstep/reboot-coordinator/internal/description';
import { type OptionTable, repeated } from '../../framework/index.ts';

/** The values of the options, by their names in camel case. */
export type SettingOptions = Readonly<Record<string, string | readonly string[] | boolean>>;

const argumentNames: Readonly<Record<SettingKind, string>> = {
  limit: 'limit',
  duration: 'duration',
  count: 'count',
  integer: 'number',
  windows: 'window',
  checks: 'check',
  conditions: 'check',
  pages: 'url',
  events: 'events',
  zone: 'zone',
  group: 'group',
  token: 'file',
};

const headings: Readonly<Record<string, readonly string[]>> = {
  'Limits:': ['limit', 'zoneLimit', 'writeOff', 'priority'],
  'Schedule:': ['windows', 'blackouts', 'timeZone', 'gapMs'],
  'Health checks:': ['checks', 'conditions', 'balancers', 'soakMs'],
  'Canary:': ['canary', 'canaryForMs'],
  'Failures:': ['startWithinMs', 'overdueAfterMs', 'breakAfter', 'decommissionAfterMs', 'bootsMax'],
  'FleetLock:': ['tokenSha256'],
};

/** Returns the options of all settings. */
export function settingOptions(rows: Rows): OptionTable {
  const options: Record<string, OptionTable[string]> = {};
  for (const [name, row] of Object.entries(rows)) {
    const { set, remove } = optionNames(name, row);
    const unset = unsetText(row);
    const help = `${row.help}${isList(row) ? '; can be repeated' : ''}${unset === 'none' ? '' : ` (default: ${unset})`}`;
    const flags = `${set} <${argumentNames[row.kind]}>`;
    const heading =
      Object.keys(headings).find((one) => headings[one]?.includes(name)) ?? 'Options:';
    options[flags] = { help, heading, ...(isList(row) && { collect: repeated }) };
    if (row.remove !== undefined) options[remove] = { help: row.remove, heading };
  }
  return options;
}

/** Returns the options of a setting: `--start-within`, or `--window` and `--no-windows`. */
export function optionNames(name: string, row: SettingRow): { set: string; remove: string } {
  const words = settingWords(name).replaceAll(' ', '-');
  const remove = `--no-${words}`;
  if (row.kind === 'token') return { set: `--${words}-file`, remove };
  return { set: `--${isList(row) ? words.replace(/s$/, '') : words}`, remove };
}
