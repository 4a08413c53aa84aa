import { serveFlags } from '../../cli/src/serve/serve-flags.ts';
import {
  etcdFlagsWithFixedValue,
  etcdIdleFlags,
  etcdRefusedFlags,
  etcdSettingFlags,
} from '../../server/src/config/etcd-flags.ts';
import { readEtcd } from '../../server/src/config/etcd-settings.ts';
import {
  type SettingKey,
  schema,
  settingKeys,
  settingName,
  settingVariable,
} from '../../server/src/config/settings.ts';
import { code, page, table } from './markdown.ts';

/**
 * All settings of a member. The help of `lockstep serve` has the meanings, the schema has the valid
 * values.
 */
export function settingsPage(): string {
  return page(
    '# Member settings',
    [
      'You can specify each setting as a flag, as an environment variable, or in a YAML file. Pass the file with `--config` or `LOCKSTEP_CONFIG`.',
      '',
      '- Flags override environment variables, which override the YAML file.',
      '- In the YAML file, each key is the flag name without the leading dashes, as in `data-dir: /var/lib/lockstep`.',
      '- `startMember` from `lockstep/server` takes the same settings in camelCase, as in `dataDir`.',
    ].join('\n'),
    table(['Flag', 'Environment variable', 'Default', 'Description'], settingKeys.map(rowOf)),
    '## etcd flags',
    [
      '`lockstep serve` also accepts the flags and `ETCD_*` environment variables of etcd 3.4 to 3.6. Most of these flags have the same name',
      "as a setting above. `LOCKSTEP_*` variables override `ETCD_*` variables, and the YAML file also accepts etcd's names.",
      '',
      'The following etcd flags have a different name or unit than the corresponding setting. They take the same values as in etcd,',
      'for example `http://127.0.0.1:2379` or `1h30m`.',
    ].join('\n'),
    table(['etcd flag', 'Setting'], etcdSettingFlags.map(etcdRowOf)),
    `These etcd flags have a fixed value in Lockstep, and any other value causes a warning or an error: ${etcdFlagsWithFixedValue.map((name) => code(`--${name}`)).join(', ')}.`,
    'The following etcd flags are accepted but have no effect:',
    flagTable('Reason', etcdIdleFlags),
    'The following etcd flags are rejected:',
    flagTable('Alternative', etcdRefusedFlags),
  );
}

function rowOf(key: SettingKey): string[] {
  const name = settingName(key);
  const [, row] = Object.entries(serveFlags).find(([flag]) => flag.startsWith(`--${name} `)) ?? [];
  const description = row?.help ?? '';
  const [, meaning = description, usual = ''] =
    /^(.*) \(default: ([^()]*)\)$/.exec(description) ?? [];
  return [
    code(`--${name}`),
    code(settingVariable(key)),
    usual,
    [meaning, ...rangeOf(key)].join('; '),
  ];
}

/** Returns the valid range of a number, which the schema states in its error message. */
function rangeOf(key: SettingKey): string[] {
  const { error } = schema.shape[key].safeParse('?');
  const found = /^must be a whole number from (\d+) to (\d+)$/.exec(
    error?.issues[0]?.message ?? '',
  );
  if (found === null) return [];
  const [least = '', most = ''] = found.slice(1).map((limit) => amount(key, Number(limit)));
  if (Number(found[2]) >= 2 ** 31) return Number(found[1]) === 0 ? [] : [`at least ${least}`];
  return [`${least} to ${most}`];
}

function amount(key: SettingKey, value: number): string {
  if (!/bytes/i.test(key)) return String(value);
  return value % 2 ** 20 === 0 ? `${value / 2 ** 20} MiB` : `${value / 1024} KiB`;
}

/** Returns a flag of etcd and the settings that it sets, found with valid values of each kind. */
function etcdRowOf(flag: string): string[] {
  const values = ['http://a:1,http://b:1', 'http://a:1', '1', '1h'];
  const keys = values.flatMap((value) =>
    ['periodic', 'revision'].flatMap((mode) => {
      try {
        return Object.keys(readEtcd({ [flag]: value }, { mode }).raw) as SettingKey[];
      } catch {
        return [];
      }
    }),
  );
  const names = [...new Set(keys)].map((key) => code(`--${settingName(key)}`));
  return [code(`--${flag}`), otherEffects[flag] ?? names.join(', ')];
}

const otherEffects: Readonly<Record<string, string>> = {
  'auto-tls': 'creates `--cert-file` and `--key-file` in the data directory',
  'peer-auto-tls': 'creates `--peer-cert-file` and `--peer-key-file` in the data directory',
  'self-signed-cert-validity': 'validity period of these certificates, in years',
  'config-file': '`--config`, but the file replaces all etcd flags and environment variables',
};

/** Flags with the same text share a row. */
function flagTable(head: string, flags: Readonly<Record<string, string>>): string {
  const rows = [...new Set(Object.values(flags))].map((text) => {
    const names = Object.keys(flags).filter((name) => flags[name] === text);
    return [names.map((name) => code(`--${name}`)).join(', '), text];
  });
  return table(['Flags', head], rows);
}
