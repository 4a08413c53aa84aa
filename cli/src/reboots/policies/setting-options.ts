/** The options that set and remove the settings of policies. */

import {
  isList,
  type Rows,
  type SettingKind,
  type SettingRow,
  settingWords,
  unsetText,
} from '@lockstep/reboot-coordinator/internal/description';
import { type OptionTable, repeated } from '../../shell/index.ts';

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
  zone: 'zone',
  group: 'group',
  token: 'file',
};

/** Returns the options of all settings. */
export function settingOptions(rows: Rows): OptionTable {
  const options: Record<string, OptionTable[string]> = {};
  for (const [name, row] of Object.entries(rows)) {
    const { set, remove } = optionNames(name, row);
    const unset = unsetText(row);
    const help = `${row.help}${isList(row) ? '; can be repeated' : ''}${unset === 'none' ? '' : ` (${unset})`}`;
    const flags = `${set} <${argumentNames[row.kind]}>`;
    options[flags] = isList(row) ? { help, collect: repeated } : help;
    if (row.remove !== undefined) options[remove] = row.remove;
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
