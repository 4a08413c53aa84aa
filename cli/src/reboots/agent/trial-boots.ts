/** Keeps the GRUB settings in sync with `--trial-boot`. */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  areTrialSettingsCurrent,
  areTrialsOn,
  idleTimerText,
  trialsEndedText,
  updateTrialSettings,
  whyInitrdIsSkipped,
} from '@lockstep/reboot-coordinator/internal/node';
import { LinuxHost, switchTrialsOff, switchTrialsOn } from '@lockstep/reboot-coordinator/node';
import type { Io } from '../../framework/index.ts';

/**
 * Enables or disables trial boots in GRUB to match the option.
 * @returns a log message if the settings were changed, or are unsafe.
 * @throws Error
 */
export async function syncTrialBoot(
  { env }: Io,
  { isWanted, directory }: { readonly isWanted: boolean; readonly directory: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  // This file shows that trial boots were enabled with this state directory, so that a second
  // agent, such as a test run, doesn't disable the service's.
  const markerFile = join(directory, 'trial-boot');
  if (!isWanted && !existsSync(markerFile)) return undefined;
  const system = { root: '/', env: { ...env }, signal };
  // Wait for any running installation before changing GRUB, because kernel packages write the same
  // files.
  const isInstalling = async (): Promise<boolean> =>
    (await new LinuxHost(system).obstacle(signal))?.cause === 'installing';
  const isOn = await areTrialsOn('/');
  if (!isWanted || !isOn || !(await areTrialSettingsCurrent('/')))
    while (await isInstalling()) await sleep(2_000, undefined, { signal });
  if (isWanted) {
    await writeFile(markerFile, '');
    if (!isOn && (await switchTrialsOn(system)))
      return 'trial boots enabled; GRUB will boot the running kernel until a newer one is verified';
    const fault = await updateTrialSettings(system).catch(({ message }: Error) => message);
    if (fault) return `warning: cannot update the kernel options for trial boots: ${fault}`;
    const why = await whyInitrdIsSkipped('/');
    return why && `warning: the next boot may fail, because ${why}`;
  }
  const wasOn = await switchTrialsOff(system);
  await rm(markerFile);
  if (!wasOn) return undefined;
  return [await trialsEndedText('/'), await idleTimerText(system)].filter(Boolean).join('; ');
}
