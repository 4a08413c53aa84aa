import { messageOf } from '@lockstep/client/internal/base';
import type { Answer } from '../framework/index.ts';
import { localBackupDirectory } from '../host-files/paths.ts';
import { isEnabled, type Machine, startUnit } from './systemd-host.ts';

const backupTimer = 'lockstep-backup.timer';

export type LinesAnswer = Answer & { readonly text: readonly string[] };

export function hasLocalBackups(machine: Machine): Promise<boolean> {
  return isEnabled(machine, backupTimer);
}

/**
 * Enables the timer of a member that has been set up, and says so in the command's answer. The
 * member works without it, so a failure is only a warning.
 */
export async function withLocalBackups(machine: Machine, answer: LinesAnswer): Promise<Answer> {
  if (await hasLocalBackups(machine)) return answer;
  try {
    await startUnit(machine, backupTimer);
  } catch (error) {
    const warning = `this member has no local backups: ${messageOf(error)}`;
    return { ...answer, warnings: [...(answer.warnings ?? []), warning] };
  }
  const line = `enabled ${backupTimer}, which saves two backups a day in ${localBackupDirectory}`;
  return { ...answer, text: [line, ...answer.text] };
}
