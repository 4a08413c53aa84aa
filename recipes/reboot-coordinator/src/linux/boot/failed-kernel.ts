/** Keeps GRUB from booting a failed or blocked kernel after trial boots are disabled. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { singleQuoted } from '@lockstep/client/internal';
import { textOf } from '../../system/host-files.ts';
import { writeSmallFile } from '../../system/small-file.ts';
import { environmentPath, type GrubVariables, readEnvironment } from './grub-environment.ts';
import { entryOf, grubKernel, kernelOfEntry, readConfig } from './grub-menu.ts';
import { runningKernel } from './installed-kernels.ts';
import { compareKernels } from './kernel-versions.ts';

/**
 * The file that pins the last good kernel. GRUB reads it before the trial boot settings, which
 * override it.
 */
const pinPath = '/etc/default/grub.d/zz-before-lockstep.cfg';

/** Returns the kernel whose trial boot ended with the host running a different one. */
export function failedTrialKernel(variables: GrubVariables, running: string): string | undefined {
  const { lockstep_trial: trial, next_entry: next } = variables;
  return !trial || next || trial === running ? undefined : trial;
}

/**
 * Returns the failed or blocked kernel if it is first in the menu, where GRUB would boot it without
 * trial boots.
 */
export async function badFirstKernel(root: string): Promise<string | undefined> {
  const path = join(root, environmentPath);
  const variables = await readEnvironment(path).catch((): GrubVariables => ({}));
  const running = await runningKernel(root);
  const bad = failedTrialKernel(variables, running) ?? variables.lockstep_bad;
  if (!bad || compareKernels(bad, variables.lockstep_newest ?? running) <= 0) return undefined;
  return kernelOfEntry(await readConfig(root), '0') === bad ? bad : undefined;
}

/**
 * Pins the last good kernel as the default for as long as the bad one is the newest. @throws Error
 */
export async function avoidKernel(root: string, bad: string | undefined): Promise<void> {
  const path = join(root, pinPath);
  if (bad === undefined) return rm(path, { force: true });
  const { saved_entry: saved } = await readEnvironment(join(root, environmentPath));
  const config = await readConfig(root);
  const good = (saved && kernelOfEntry(config, saved)) || (await runningKernel(root));
  const entry = entryOf(config, good);
  if (entry === undefined) return rm(path, { force: true });
  const boot = join(root, 'boot');
  // Installing a newer kernel reruns this script, so the pin is lifted even without an agent.
  const script = `# Written by Lockstep when trial boots ended. It has no effect once a newer kernel is installed.
if [ "$(ls ${singleQuoted(boot)}/vmlinuz-* | sort -V | tail -n 1)" = ${singleQuoted(`${boot}/vmlinuz-${bad}`)} ] &&
  [ -e ${singleQuoted(`${boot}/vmlinuz-${good}`)} ]; then
  GRUB_DEFAULT=${singleQuoted(entry)}
fi
`;
  await writeSmallFile(path, script, 0o644);
}

/** Returns whether `avoidKernel` has chosen this entry of the menu, and not an operator. */
export async function isPinnedByUs(root: string, entry: string): Promise<boolean> {
  return (await textOf(root, pinPath)).includes(`GRUB_DEFAULT=${singleQuoted(entry)}`);
}

/** Describes which kernel GRUB will boot now that trial boots are disabled. */
export async function trialsEndedText(root: string): Promise<string> {
  const [bad, next] = [await badFirstKernel(root), await grubKernel(root)];
  if (bad === undefined) return 'trial boots disabled; GRUB will now boot the newest kernel';
  const fact = `trial boots disabled, but kernel ${bad} failed its trial boot or is blocked`;
  return next === undefined || next === bad
    ? `${fact}. GRUB will boot it anyway, so select another kernel with GRUB_DEFAULT before the next boot`
    : `${fact}. GRUB will boot ${next} until a newer kernel is installed, or until you remove ${pinPath} and run update-grub`;
}
