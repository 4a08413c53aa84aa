/** Reads the YAML configuration file, which may use Lockstep's setting names or etcd's. */
import { isObject, messageOf } from '@lockstep/client/internal/base';
import { nearest } from '@lockstep/client/internal/protocol';
import { decodeTextFile } from '@lockstep/editing/text-file';
import { ConfigError } from './config-error.ts';
import type { EtcdGiven } from './etcd-settings.ts';
import { type RawConfig, type SettingKey, settingKeys, settingName } from './settings.ts';
import { etcdReaders } from './translate-etcd-flags.ts';

export interface FileSettings {
  readonly raw: RawConfig;
  /** The settings that etcd also has, by the names of its flags. */
  readonly etcd: EtcdGiven;
}

/** etcd's nested sections in the file, each with a function that maps its keys to flags. */
const groups: Readonly<Record<string, (name: string) => string>> = {
  'client-transport-security': (name) => name.replace(/^allowed-/, 'client-cert-allowed-'),
  'peer-transport-security': (name) => `peer-${name.replace(/^allowed-/, 'cert-allowed-')}`,
  'socket-options': (name) => `socket-${name}`,
};

/**
 * Returns the settings in YAML text or in the bytes of a file, without translating those of etcd.
 * @param where name of the file for messages.
 * @throws ConfigError if the text is not YAML or not a map, or has an unknown name.
 */
export async function readYaml(source: string | Uint8Array, where: string): Promise<FileSettings> {
  const document = await parse(
    typeof source === 'string' ? source : decodeText(source, where),
    where,
  );
  if (document === null || document === undefined) return { raw: {}, etcd: {} };
  if (!isObject(document)) {
    throw new ConfigError(
      ['it must be a mapping of settings, such as "data-dir: /var/lib/lockstep"'],
      where,
    );
  }
  const own = new Map(settingKeys.map((key) => [settingName(key), key]));
  const raw: { [Key in SettingKey]?: unknown } = {};
  const etcd: Record<string, string> = {};
  const problems: string[] = [];
  for (const [name, value] of Object.entries(document).flatMap(flattenGroup)) {
    const key = own.get(name);
    const isText = typeof value === 'string';
    if (key === undefined && !etcdReaders.has(name))
      problems.push(unknownSetting(name, own.keys()));
    else if (value === null || value === '') {
      // An empty value, common in templated files, selects the default. The `*-cert-allowed-*`
      // settings are the exception, because their default allows every certificate.
      if (key !== undefined && name.includes('-cert-allowed-')) raw[key] = '';
    } else if (key !== undefined && !(isText && etcdReaders.has(name))) raw[key] = value;
    else if (isText || Array.isArray(value)) etcd[name] = String(value);
    else problems.push(`${name} must be a string`);
  }
  if (problems.length > 0) throw new ConfigError(problems, where);
  return { raw, etcd };
}

/** Parses every scalar as a string, because names and tokens may look like numbers: `name: 007`. */
async function parse(source: string, where: string): Promise<unknown> {
  // A bundle has only the default export of this CommonJS module.
  const { default: yaml } = await import('yaml');
  try {
    // Normalize line endings, because the YAML parser doesn't accept a lone CR.
    return yaml.parse(source.replace(/\r\n?/g, '\n'), {
      schema: 'failsafe',
      customTags: ['null'],
      merge: true,
    });
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'MULTIPLE_DOCS') {
      throw new ConfigError(
        ['it contains multiple YAML documents separated by "---"; only one is allowed'],
        where,
      );
    }
    const reason = messageOf(error);
    const hint = source.includes('\u00a0')
      ? ' (it contains a non-breaking space, U+00A0, which YAML does not treat as whitespace)'
      : '';
    throw new ConfigError([`it is not valid YAML${hint}: ${reason.trimEnd()}`], where);
  }
}

function decodeText(bytes: Uint8Array, where: string): string {
  try {
    return decodeTextFile(bytes);
  } catch (error) {
    throw new ConfigError([messageOf(error)], where);
  }
}

function flattenGroup([name, value]: [string, unknown]): [string, unknown][] {
  const flagOf = Object.hasOwn(groups, name) ? groups[name] : undefined;
  if (flagOf === undefined || !(value === null || isObject(value))) return [[name, value]];
  return Object.entries(value ?? {}).map(([inner, one]) => [flagOf(inner), one]);
}

function unknownSetting(name: string, own: Iterable<string>): string {
  const near = nearest(name, [...own, ...etcdReaders.keys()]);
  const hint =
    near === undefined
      ? 'run "lockstep help serve" to list all settings'
      : `did you mean "${near}"?`;
  return `there is no setting "${name}"; ${hint}`;
}
