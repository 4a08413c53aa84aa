/** Gives the users who are logged in time to leave before a reboot. */

import { setTimeout as sleep } from 'node:timers/promises';
import { durationText } from '../policy/duration-text.ts';
import { oneLine } from './format-text.ts';
import { type CommandOptions, type CommandResult, runProgram } from './shell-command.ts';

/** Sends a message to all users, and waits for the grace time, or until all have left. */
export async function awaitUsers(graceMs: number, options: CommandOptions): Promise<void> {
  const message = `This host will reboot for an update in ${durationText(graceMs)}. Save your work and log out.`;
  await runProgram(['wall', message], options);
  const until = performance.now() + graceMs;
  for (let left = graceMs; left > 0; left = until - performance.now()) {
    const { signal } = options;
    await sleep(Math.min(left, pollMs), undefined, { signal }).catch(() => {});
    if (signal?.aborted || (await loggedInUsers(options)).length === 0) break;
  }
}

const pollMs = 5_000;

/**
 * Returns the users who are logged in. logind knows sessions without a terminal, and systems
 * without utmp, where `who` prints nothing; `who` knows logins without PAM, and systems without
 * logind.
 */
export async function loggedInUsers(options: CommandOptions): Promise<string[]> {
  const sessions = await logindSessions(options);
  return sessions.length > 0 ? sessions : linesOf(await runProgram(['who'], options));
}

async function logindSessions(options: CommandOptions): Promise<string[]> {
  const listed = linesOf(await runProgram(['loginctl', 'list-sessions', '--no-legend'], options));
  if (listed.length === 0) return [];
  const ids = listed.map((line) => line.split(' ')[0] ?? '');
  // Query the sessions' properties, because the columns of `list-sessions` vary between systemd
  // versions.
  const properties = ['Id', 'Name', 'TTY', 'Class', 'State'].map((name) => `--property=${name}`);
  const shown = await runProgram(['loginctl', 'show-session', ...properties, ...ids], options);
  // The query fails if a session has just ended. Treat all listed sessions as users until the next
  // poll.
  if (shown.code !== 0) return listed;
  return shown.output.split(/^(?=Id=)/m).flatMap((text) => {
    const property = (name: string): string =>
      new RegExp(`^${name}=(.*)$`, 'm').exec(text)?.[1] ?? '';
    const isUser = !nonUserClasses.test(property('Class')) && property('State') !== 'closing';
    return isUser ? [oneLine(`${property('Name')} ${property('TTY')}`, 100)] : [];
  });
}

/** The session classes of service managers, cron jobs and login screens. */
const nonUserClasses = /^(manager|background|greeter|lock-screen|none)/;

function linesOf({ output }: CommandResult): string[] {
  return output.split('\n').flatMap((line) => (line.trim() === '' ? [] : [oneLine(line, 100)]));
}
