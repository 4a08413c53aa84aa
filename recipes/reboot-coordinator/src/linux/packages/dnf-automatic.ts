/** Reads dnf-automatic's configuration, in which administrators say which updates they want. */
import { textOf } from '../../system/host-files.ts';

/** Later files override earlier ones. dnf 4 reads only the last. */
export const automaticConfigFiles: readonly string[] = [
  '/usr/share/dnf5/dnf5-plugins/automatic.conf',
  '/etc/dnf/dnf5-plugins/automatic.conf',
  '/etc/dnf/automatic.conf',
];

export interface AutomaticConfig {
  readonly isSecurityOnly: boolean;
  /** Patterns for the packages to leave alone, in addition to those in `dnf.conf`. */
  readonly excludes: readonly string[];
  /** Whether `dnf-automatic.timer` installs updates, instead of only downloading them. */
  readonly installs: boolean;
  /** Set unless it never reboots. */
  readonly reboot: Setting | undefined;
}

interface Setting {
  readonly value: string;
  readonly path: string;
}

export async function readAutomaticConfig(root: string): Promise<AutomaticConfig> {
  const settings = new Map<string, Setting>();
  for (const path of automaticConfigFiles) {
    const text = (await textOf(root, path)).replace(/^\s*[#;].*$/gm, '');
    // An indented line without an equals sign continues the previous value.
    for (const [, name = '', value = ''] of text.matchAll(
      /^[ \t]*(\w+)[ \t]*=(.*(?:\n[ \t]+[^\s=][^=\n]*$)*)/gm,
    ))
      settings.set(name, { value: value.trim().replace(/^(["'])(.*)\1$/s, '$2'), path });
  }
  const setting = (name: string): string => settings.get(name)?.value ?? '';
  return {
    isSecurityOnly: /^security\b/.test(setting('upgrade_type')),
    excludes: `${setting('exclude')} ${setting('excludepkgs')}`.match(/[^\s,]+/g) ?? [],
    installs: /^(yes|true|on|1)\b/i.test(setting('apply_updates')),
    reboot: setting('reboot').startsWith('when-') ? settings.get('reboot') : undefined,
  };
}
