import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { latestCommit, latestRelease } from './releases.ts';

export const root = fileURLToPath(new URL('../..', import.meta.url));

const advice =
  'run "git fetch --unshallow" in a shallow clone, or use "git clone" instead of a source archive';

const args = ['rev-parse', `${latestCommit}^{commit}`];
const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });

/** The reason to skip tests that run the latest release, or false. Its commit, the repository or git may be missing. */
export const noHistory: string | false =
  status !== 0 && `the commit of ${latestRelease} is missing; ${advice}`;

/** Returns the full ID of the latest release's commit. @throws {Error} if the history lacks the commit. */
export function releasedCommit(): string {
  if (noHistory) throw new Error(noHistory);
  return stdout.trim();
}
