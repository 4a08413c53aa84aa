/**
 * Enables and disables trial boots in GRUB. After a power failure at any step, the host still boots
 * and the next call finishes the job.
 */
import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasPath, textOf } from '../../system/host-files.ts';
import { failureOf, runProgram } from '../../system/shell-command.ts';
import { writeSmallFile } from '../../system/small-file.ts';
import type { SystemContext } from '../../system/systemd.ts';
import { avoidKernel, badFirstKernel, isPinnedByUs } from './failed-kernel.ts';
import { changeEnvironment, environmentPath, readEnvironment } from './grub-environment.ts';
import { configBytesMax, defaultEntryOf, entryOf } from './grub-menu.ts';
import { runningKernel } from './installed-kernels.ts';

const configPath = '/boot/grub/grub.cfg';
const settingsPath = '/etc/default/grub.d/zz-lockstep.cfg';

const settings = `# Written by the Lockstep agent for --trial-boot. "lockstep reboot end-trial-boots" removes this file.
GRUB_DEFAULT=saved
GRUB_SAVEDEFAULT=false
# Without these, the host hangs instead of rebooting after a panic, or if dracut finds no root disk.
for lockstep_option in panic=10 rd.shell=0 rd.emergency=reboot; do
  case " $GRUB_CMDLINE_LINUX " in
    *" \${lockstep_option%=*}"[=\\ ]*) ;;
    *) GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX $lockstep_option" ;;
  esac
done
`;

/**
 * The file systems on which GRUB can write its environment block. It only overwrites plain blocks,
 * which rules out those with checksums.
 */
const writableFileSystems = ['ext2', 'xfs', 'fat'];
const programMsMax = 10 * 60_000;

/** Returns why this host cannot boot a kernel on trial; undefined if it can. */
export async function whyNoTrials(context: SystemContext): Promise<string | undefined> {
  const { root } = context;
  const isByGrub = (await textOf(root, '/proc/cmdline')).includes('BOOT_IMAGE=');
  if (!isByGrub || !(await hasPath(root, configPath)))
    return `it does not boot through GRUB with ${configPath}, as Debian and Ubuntu do`;
  const noInitrd = await whyInitrdIsSkipped(root);
  if (noInitrd !== undefined) return noInitrd;
  try {
    const path = join(root, environmentPath);
    const { lockstep_newest: mark } = await readEnvironment(path);
    const isOwn = mark !== undefined || (await hasPath(root, settingsPath));
    const layers = await run(['grub-probe', '--target=abstraction', path], context);
    const system = (await run(['grub-probe', '--target=fs', path], context)).trim();
    const obstacle =
      layers.trim().replace(/\s+/g, ', ') || (writableFileSystems.includes(system) ? '' : system);
    if (obstacle !== '')
      return `GRUB cannot write ${environmentPath} on ${obstacle}, so it would keep booting a bad kernel`;
    const chosen = defaultEntryOf(await textOf(root, configPath, configBytesMax));
    if (!isOwn && chosen !== '0' && !(await isPinnedByUs(root, chosen)))
      return `GRUB_DEFAULT selects a specific kernel (${chosen}), which trial boots would override; set it to 0 and run update-grub`;
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Ubuntu's cloud images first try to boot without an initrd, and load it only after a panic. That
 * fallback doesn't work in the submenu that trial boots use, which matters if this boot needed it.
 */
export async function whyInitrdIsSkipped(root: string): Promise<string | undefined> {
  const isSkipped = /^\s*set partuuid=\S/m.test(await textOf(root, configPath, configBytesMax));
  const hasBootedWithout = /\spanic=-1\s/.test(await textOf(root, '/proc/cmdline'));
  return isSkipped && !hasBootedWithout
    ? 'this host needed its initrd to boot, but GRUB would never load it with trial boots enabled; delete /etc/default/grub.d/40-force-partuuid.cfg and run update-grub'
    : undefined;
}

export async function areTrialsOn(root: string): Promise<boolean> {
  const variables = await readEnvironment(join(root, environmentPath)).catch(() => undefined);
  if (variables?.lockstep_newest === undefined || !existsSync(join(root, settingsPath)))
    return false;
  return usesSavedEntry(await textOf(root, configPath, configBytesMax));
}

/** Returns false for a host whose trial boots were enabled by an earlier release. */
export async function areTrialSettingsCurrent(root: string): Promise<boolean> {
  // A power failure may have come between writing the settings and the menu.
  const config = await textOf(root, configPath, configBytesMax);
  return (await textOf(root, settingsPath)) === settings && config.includes(' rd.emergency');
}

/**
 * Brings the kernel options of enabled trial boots up to date. It leaves GRUB's environment alone,
 * because the running kernel may be on trial.
 * @throws Error
 */
export async function updateTrialSettings(context: SystemContext): Promise<void> {
  if (await areTrialSettingsCurrent(context.root)) return;
  await writeSmallFile(join(context.root, settingsPath), settings, 0o644);
  await replaceConfig(await newConfig(context), context);
}

function usesSavedEntry(config: string): boolean {
  return defaultEntryOf(config).includes('saved_entry');
}

/**
 * Makes GRUB boot the running kernel until another one passes its trial boot. If trial boots are
 * already enabled, it only tries to update their settings.
 * @throws Error
 */
export async function switchTrialsOn(context: SystemContext): Promise<boolean> {
  const { root } = context;
  const [path, environment] = [join(root, settingsPath), join(root, environmentPath)];
  if (await areTrialsOn(root)) {
    // The earlier settings still cover every other failure.
    await updateTrialSettings(context).catch(() => {});
    return false;
  }
  const why = await whyNoTrials(context);
  if (why !== undefined) throw new Error(`this host does not support trial boots because ${why}`);
  const running = await runningKernel(root);
  try {
    // Set `lockstep_newest` first, because it marks the following changes as Lockstep's.
    const { lockstep_newest: newest = running } = await readEnvironment(environment);
    await changeEnvironment(environment, { lockstep_newest: newest });
    await mkdir(dirname(path), { recursive: true });
    await writeSmallFile(path, settings, 0o644);
    const config = await newConfig(context);
    if (!usesSavedEntry(config))
      throw new Error(`a file that is read after ${settingsPath} overrides GRUB_DEFAULT`);
    const entry = entryOf(config, running);
    if (entry === undefined)
      throw new Error(`the running kernel ${running} is missing from the GRUB menu`);
    await changeEnvironment(environment, { saved_entry: entry });
    await replaceConfig(config, context);
    return true;
  } catch (error) {
    await switchTrialsOff(context).catch(() => {});
    throw new Error(`cannot enable trial boots: ${(error as Error).message}`, { cause: error });
  }
}

/**
 * Restores the GRUB settings so that the newest kernel boots, unless it has failed or is blocked.
 * @returns whether trial boots were enabled.
 * @throws Error
 */
export async function switchTrialsOff(context: SystemContext): Promise<boolean> {
  const { root } = context;
  const [path, environment] = [join(root, settingsPath), join(root, environmentPath)];
  const was = await readEnvironment(environment).catch(() => undefined);
  if (was?.lockstep_newest === undefined && !existsSync(path)) return false;
  const bad = await badFirstKernel(root);
  await avoidKernel(root, bad);
  await rm(path, { force: true });
  await replaceConfig(await newConfig(context), context);
  if (was === undefined) return true;
  const names = ['saved_entry', 'next_entry', 'lockstep_trial', 'lockstep_newest'];
  const cleared = Object.fromEntries(names.map((name) => [name, undefined]));
  await changeEnvironment(environment, { ...cleared, lockstep_bad: bad });
  return true;
}

async function newConfig(context: SystemContext): Promise<string> {
  const config = await run(['grub-mkconfig'], context);
  if (!/^\s*linux(?:16|efi)?\s/m.test(config)) throw new Error('grub-mkconfig found no kernel');
  return config;
}

/**
 * Validates and atomically replaces `grub.cfg`. `update-grub` overwrites it in place, so a power
 * failure or a full disk could leave half of it.
 */
async function replaceConfig(config: string, context: SystemContext): Promise<void> {
  const path = join(context.root, configPath);
  if ((await readFile(path, 'utf8')) === config) return;
  const next = `${path}.lockstep`;
  try {
    await writeSmallFile(next, config, (await stat(path)).mode & 0o777);
    await run(['grub-script-check', next], context);
    await rename(next, path);
  } finally {
    for (const left of [next, `${next}.new`]) await rm(left, { force: true });
  }
  // Flush the whole file system, because GRUB does not replay its journal.
  await run(['sync', '--file-system', path], context);
}

async function run(words: readonly string[], { env, signal }: SystemContext): Promise<string> {
  const options = { env, signal, timeoutMs: programMsMax, outputBytesMax: configBytesMax };
  const end = await runProgram(words, options);
  if (end.code !== 0) throw new Error(`${words[0]}: ${failureOf(end)}`);
  return end.output;
}
