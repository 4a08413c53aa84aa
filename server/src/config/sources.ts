/** Reads and merges settings from programmatic options, flags and environment variables. */
import { nearest } from '@lockstep/client/internal/protocol';
import { ConfigError } from './config-error.ts';
import {
  type RawConfig,
  type SettingKey,
  type Settings,
  type SettingWording,
  settingKeys,
  settingName,
  settingVariable,
} from './settings.ts';

/**
 * Returns the settings given as program options.
 * @throws ConfigError if a key is unknown.
 */
export function rawFromSettings(settings: Settings): RawConfig {
  const known: readonly string[] = settingKeys;
  const unknown = Object.keys(settings).filter((name) => !known.includes(name));
  if (unknown.length === 0) return definedSettings(Object.entries(settings));
  const problems = unknown.map((name) => {
    const near = nearest(name, known);
    const hint =
      near === undefined ? `valid settings are ${known.join(', ')}` : `did you mean "${near}"?`;
    return `there is no setting "${name}"; ${hint}`;
  });
  throw new ConfigError(problems, 'the options object');
}

/** Returns the settings among parsed flags. */
export function rawFromOptions(options: Readonly<Record<string, unknown>>): RawConfig {
  const entries = settingKeys.map((key) => [key, options[camelCase(settingName(key))]] as const);
  return definedSettings(entries);
}

/** Leaves out undefined settings, which must not replace those of other sources. */
function definedSettings(entries: readonly (readonly [key: string, value: unknown])[]): RawConfig {
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/**
 * A container image sets its defaults in environment variables with this prefix. Every other source
 * overrides them.
 */
export const defaultPrefix = 'LOCKSTEP_DEFAULT_';

/**
 * Returns the environment variable for a setting's default, such as `LOCKSTEP_DEFAULT_DATA_DIR`.
 */
export function defaultVariable(key: SettingKey): string {
  return settingVariable(key).replace('LOCKSTEP_', defaultPrefix);
}

/** Reads settings from environment variables (`LOCKSTEP_*` by default), ignoring empty ones. */
export function rawFromEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  nameOf: SettingWording = settingVariable,
): RawConfig {
  const entries = settingKeys
    .map((key) => [key, environment[nameOf(key)]] as const)
    .filter(([, value]) => value !== undefined && value !== '');
  return Object.fromEntries(entries);
}

/** Merges settings. For each setting, the first source that has it takes precedence. */
export function mergeRaw(...sources: readonly RawConfig[]): RawConfig {
  const merged: { [Key in SettingKey]?: unknown } = {};
  for (const source of sources) {
    for (const key of settingKeys) {
      if (merged[key] === undefined && source[key] !== undefined) merged[key] = source[key];
    }
  }
  return merged;
}

function camelCase(name: string): string {
  return name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
