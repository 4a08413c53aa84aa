import { hasPath, listFolder, textOf } from '../../system/host-files.ts';
import type { SystemContext } from '../../system/systemd.ts';
import { commandToDisable, isEnabled, startCommands } from '../../system/unit-files.ts';
import { readAutomaticConfig } from '../packages/dnf-automatic.ts';

export interface UpdaterContext extends SystemContext {
  /** Whether the agent installs the updates itself, inside its slot. */
  readonly installs?: boolean | undefined;
}

/**
 * Returns a warning for each other program that may reboot this host or restart its services,
 * including how to stop that. The advice must keep the host's updates coming, unless the agent
 * installs them itself. Only detects common programs. Never rejects.
 */
export async function findConflictingUpdaters(context: UpdaterContext): Promise<readonly string[]> {
  const found = await Promise.all([
    unattendedUpgrades(context),
    ...(context.installs
      ? [aptTimer(context), updateDays(context), dnfTimer(context)]
      : [needrestart(context)]),
    dnfAutomatic(context),
    locksmith(context),
    rebootmgr(context),
    zincati(context),
    bootcTimer(context),
    rpmOstreeTimer(context),
    kured(context),
  ]);
  return found.flatMap((sentence) => (sentence === undefined ? [] : [sentence]));
}

async function unattendedUpgrades({ root }: UpdaterContext): Promise<string | undefined> {
  const { path, value = '' } = await aptSetting(root, 'Automatic-Reboot');
  return /^(1|yes|true|with|on|enable)$/i.test(value)
    ? `unattended-upgrades reboots this host automatically (/${path}); set Unattended-Upgrade::Automatic-Reboot "false"`
    : undefined;
}

async function aptTimer(context: UpdaterContext): Promise<string | undefined> {
  const { path, value = '0' } = await aptSetting(context.root, 'Unattended-Upgrade');
  if (value === '0') return undefined;
  const command = await commandToDisable('apt-daily-upgrade.timer', context);
  return command && `a timer installs updates without a slot (/${path}); run "${command}"`;
}

export const updateDaysText =
  'unattended-upgrade only checks for updates on certain days; remove Unattended-Upgrade::Update-Days and set a --window on the group instead';

async function updateDays({ root }: UpdaterContext): Promise<string | undefined> {
  const { path } = await aptSetting(root, 'Update-Days(?:::)?\\s*\\{?');
  return path && `${updateDaysText} (/${path})`;
}

/**
 * Returns a warning if apt's timer is disabled, which is only appropriate if the agent installs the
 * updates.
 */
export async function idleTimerText(context: SystemContext): Promise<string | undefined> {
  const { value = '0' } = await aptSetting(context.root, 'Unattended-Upgrade');
  if (value === '0' || (await isEnabled('apt-daily-upgrade.timer', context))) return undefined;
  return 'apt-daily-upgrade.timer is disabled, so this host only gets updates if its agent uses --install; otherwise, run "systemctl enable --now apt-daily-upgrade.timer"';
}

async function dnfTimer(context: UpdaterContext): Promise<string | undefined> {
  const { installs } = await readAutomaticConfig(context.root);
  const configured = installs ? ['dnf5-automatic.timer', 'dnf-automatic.timer'] : [];
  for (const unit of ['dnf-automatic-install.timer', ...configured]) {
    const command = await commandToDisable(unit, context);
    if (command !== undefined) return `a timer installs updates without a slot; run "${command}"`;
  }
  return undefined;
}

/**
 * Looks up an apt setting by the last part of its name. Returns its value and the file that sets
 * it.
 */
async function aptSetting(root: string, name: string): Promise<{ path?: string; value?: string }> {
  const folder = 'etc/apt/apt.conf.d';
  // apt ignores files with other names, such as backup copies.
  const parts = (await listFolder(root, folder)).filter((part) =>
    /^[\w-]+$|^[\w-][\w.-]*\.conf$/.test(part),
  );
  const pattern = new RegExp(`(?:^|[\\s{;:])${name}(?:\\s+|(?<=\\{))"?(\\w+)"?\\s*[;}]`, 'gi');
  let found = {};
  // apt reads the files in this order, and the last value applies.
  for (const path of [...parts.map((part) => `${folder}/${part}`), 'etc/apt/apt.conf']) {
    const text = await textOf(root, path);
    const bare = text.replace(/("[^"\n]*")|\/\*[\s\S]*?\*\/|\/\/[^\n]*|#[^\n]*/g, '$1');
    for (const [, value] of bare.matchAll(pattern)) found = { path, value };
  }
  return found;
}

async function needrestart({ root }: UpdaterContext): Promise<string | undefined> {
  const texts = [
    await textOf(root, 'etc/needrestart/needrestart.conf'),
    ...(await textsIn(root, 'etc/needrestart/conf.d', '.conf')),
  ];
  const modes = texts
    .join('\n')
    .matchAll(/^\s*\$nrconf\{['"]?restart['"]?\}\s*=\s*(?:q\(|['"])(\w)/gm);
  // Since Ubuntu 24.04, the apt hook passes `-m u`, which makes automatic restarts the default.
  const hook = await textOf(root, 'etc/apt/apt.conf.d/99needrestart');
  const mode = [...modes].at(-1)?.[1] ?? (/^[^#\n]*apt-pinvoke -m u/m.test(hook) ? 'a' : 'i');
  return mode === 'a'
    ? "needrestart restarts services after updates without a slot, possibly on all hosts at the same time. Either start the agent with --install apt, which restarts them while holding a slot, or add $nrconf{restart} = 'l'; to /etc/needrestart/conf.d/lockstep.conf so that the default sources request a reboot instead"
    : undefined;
}

async function dnfAutomatic(context: UpdaterContext): Promise<string | undefined> {
  const { reboot } = await readAutomaticConfig(context.root);
  return (
    reboot &&
    `dnf-automatic reboots this host automatically (${reboot.path}: reboot = ${reboot.value}); set reboot = never`
  );
}

async function locksmith(context: UpdaterContext): Promise<string | undefined> {
  const paths = ['usr/share/flatcar', 'etc/coreos', 'etc/flatcar'].map(
    (one) => `${one}/update.conf`,
  );
  const texts = await Promise.all(paths.map((path) => textOf(context.root, path)));
  const strategies = texts.join('\n').matchAll(/^\s*REBOOT_STRATEGY *= *["']?([\w-]*)/gm);
  if ([...strategies].at(-1)?.[1] === 'off') return undefined;
  const isOn = await isEnabled('locksmithd.service', context);
  return isOn
    ? 'locksmithd also reboots this host; run "systemctl mask --now locksmithd.service"'
    : undefined;
}

async function rebootmgr(context: UpdaterContext): Promise<string | undefined> {
  const { root } = context;
  // Versions before 3 read only the first file, later versions only the others. The last value
  // applies.
  const texts = [
    await textOf(root, 'etc/rebootmgr.conf'),
    await textOf(root, 'etc/rebootmgr/rebootmgr.conf'),
    ...(await textsIn(root, 'etc/rebootmgr/rebootmgr.conf.d', '.conf')),
  ];
  const strategies = texts.join('\n').matchAll(/^\s*strategy\s*=\s*"?([\w-]+)/gm);
  if ([...strategies].at(-1)?.[1] === 'off') return undefined;
  const isOn = await isEnabled('rebootmgr.service', context);
  // It must keep running, or transactional-update would reboot the host immediately instead.
  return isOn ? 'rebootmgr also reboots this host; run "rebootmgrctl set-strategy off"' : undefined;
}

async function zincati(context: UpdaterContext): Promise<string | undefined> {
  const folders = ['etc/zincati/config.d', 'run/zincati/config.d'];
  const texts = await Promise.all(folders.map((path) => textsIn(context.root, path, '.toml')));
  if (texts.flat().some((text) => /^\s*\[updates\][^[]*^\s*enabled\s*=\s*false/m.test(text))) {
    return undefined;
  }
  if (!(await isEnabled('zincati.service', context))) return undefined;
  return 'zincati also reboots this host, and an agent cannot apply the updates that it stages. Remove the agent, and configure zincati to get its slots from "lockstep reboot serve" with FleetLock. Disabling zincati would stop all updates';
}

async function bootcTimer(context: UpdaterContext): Promise<string | undefined> {
  const { root } = context;
  const unit = 'bootc-fetch-apply-updates';
  const commands = await startCommands(`${unit}.service`, root);
  const reboots = commands.some((command) => /\s--apply\b/.test(command));
  // The timer has this condition, so it does nothing where bootc is merely installed.
  const isActive = reboots && (await hasPath(root, '/run/ostree-booted'));
  if (!isActive || !(await isEnabled(`${unit}.timer`, context))) return undefined;
  const dropIn = '[Service]\\nExecStart=\\nExecStart=/usr/bin/bootc upgrade --quiet\\n';
  const file = `/etc/systemd/system/${unit}.service.d/stage-only.conf`;
  return `${unit}.timer also reboots this host; to make it only stage updates, run: printf '${dropIn}' | install -Dm644 /dev/stdin ${file} && systemctl daemon-reload`;
}

async function rpmOstreeTimer(context: UpdaterContext): Promise<string | undefined> {
  const path = '/etc/rpm-ostreed.conf';
  const reboots = /^\s*AutomaticUpdatePolicy *= *apply\b/m.test(await textOf(context.root, path));
  return reboots && (await isEnabled('rpm-ostreed-automatic.timer', context))
    ? `rpm-ostree also reboots this host; set AutomaticUpdatePolicy=stage in ${path}, and run "rpm-ostree reload"`
    : undefined;
}

/**
 * Detects kured by its log files. It runs in a Kubernetes pod, so nothing else of it is visible on
 * the host.
 */
async function kured({ root }: UpdaterContext): Promise<string | undefined> {
  const folders = ['var/log/pods', 'var/log/containers'];
  const names = (await Promise.all(folders.map((folder) => listFolder(root, folder)))).flat();
  const isFound = names.some((name) => /(^|_)kured-/.test(name));
  return isFound
    ? 'kured appears to be running here (its pod logs are present) and may reboot this host; delete its DaemonSet or exclude this node from it'
    : undefined;
}

/** Returns the texts of the files with this extension, sorted by their names. */
async function textsIn(root: string, folder: string, extension: string): Promise<string[]> {
  const names = (await listFolder(root, folder)).filter((name) => name.endsWith(extension));
  return Promise.all(names.map((name) => textOf(root, `${folder}/${name}`)));
}
