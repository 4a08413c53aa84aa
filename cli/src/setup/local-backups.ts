import { messageOf } from '@lockstep/client/internal/base';
import type { Answer } from '../framework/index.ts';
import { localBackupDirectory } from '../host-files/paths.ts';
import { isEnabled, type Machine, startUnit } from './systemd-host.ts';

const backupTimer = 'lockstep-backup.timer';
const backupUnit = 'lockstep-backup.service';

export type LinesAnswer = Answer & { readonly text: readonly string[] };

export function hasLocalBackups(machine: Machine): Promise<boolean> {
  return isEnabled(machine, backupTimer);
}

/**
 * Enables the timer of a member that has been set up, takes the first backup, and says so in the
 * command's answer. The member works without backups, so a failure is only a warning.
 */
export async function withLocalBackups(machine: Machine, answer: LinesAnswer): Promise<Answer> {
  if (await hasLocalBackups(machine)) return answer;
  try {
    await startUnit(machine, backupTimer);
  } catch (error) {
    return withWarning(answer, `this member has no local backups: ${messageOf(error)}`);
  }
  const line = `enabled ${backupTimer}, which saves two backups a day in ${localBackupDirectory}`;
  try {
    // The timer's first run may be half a day away.
    await machine.run('systemctl', 'start', backupUnit);
  } catch {
    return withWarning(
      { ...answer, text: [line, ...answer.text] },
      `the first backup failed or is still running; see "journalctl -u ${backupUnit}"`,
    );
  }
  return { ...answer, text: [`${line}, starting now`, ...answer.text] };
}

function withWarning(answer: Answer, warning: string): Answer {
  return { ...answer, warnings: [...(answer.warnings ?? []), warning] };
}
