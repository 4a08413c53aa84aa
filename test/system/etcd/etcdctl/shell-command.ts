import { type ChildProcess, spawn } from 'node:child_process';
import { Deadline } from '../../../runner/deadline.ts';
import { atExit } from '../../../support/processes/processes.ts';

export interface ShellCommand {
  /**
   * A command for `sh -c`. ETCDCTL_ENDPOINTS is set, and `$LEASE` and `$FOLLOWER` if an earlier
   * command or the test has set them.
   */
  readonly line: string;
  /** The expected text on stdout and stderr, without the log lines of etcdctl. */
  readonly prints: string | RegExp;
  /**
   * Default: 0. With `never`, the command runs until it is interrupted after the expected output.
   */
  readonly exits?: number | 'never';
  /** A second command, which runs once the output matches the pattern. */
  readonly meanwhile?: readonly [seen: RegExp, line: string];
  /** Sets this variable to the first group of `prints`. */
  readonly saves?: string;
  /** Skips the command on a cluster with this many members. */
  readonly notWith?: number;
}

export interface Printed {
  readonly output: string;
  readonly code: number | null;
}

const timeoutMs = 20_000;
const isOwnLog = (line: string): boolean => /^\{"level":|^WARNING: \d{4}\//.test(line);

const live = new Set<ChildProcess>();
atExit(() => {
  for (const child of live) child.kill('SIGKILL');
});

/** Runs a command line with the shell, and sends SIGINT once `look` returns 'interrupt'. */
export function runShell(
  line: string,
  variables: Readonly<Record<string, string>>,
  look: (output: string) => 'continue' | 'interrupt' = () => 'continue',
): Promise<Printed> {
  const child = spawn('sh', ['-c', line], {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
    // Creates a process group, so that the signal also reaches the shell's children.
    detached: true,
  });
  live.add(child);
  const signal = (name: NodeJS.Signals): void => {
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, name);
  };
  let raw = '';
  const output = (): string =>
    raw
      .split('\n')
      .filter((each) => !isOwnLog(each))
      .join('\n');
  const giveUp = new Deadline(timeoutMs, () => signal('SIGKILL'));
  let isInterrupted = false;
  for (const source of [child.stdout, child.stderr]) {
    source.setEncoding('utf8').on('data', (text: string) => {
      if (isInterrupted) return;
      raw += text;
      if (look(output()) === 'continue') return;
      isInterrupted = true;
      signal('SIGINT');
    });
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => {
      giveUp.cancel();
      live.delete(child);
      resolve({ output: output(), code });
    });
  });
}
