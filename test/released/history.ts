import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { releases } from './releases.ts';

export const root = fileURLToPath(new URL('../..', import.meta.url));

const advice =
  'run "git fetch --unshallow" in a shallow clone, or use "git clone" instead of a source archive';

/** The reason to skip tests that run a released version, or false. */
export const noHistory: string | false =
  idsOf(releases) === undefined && `the commits of the released versions are missing; ${advice}`;

/** Returns the full id of a commit. @throws {Error} if the history lacks the commit. */
export function idOf(commit: string): string {
  const [id] = idsOf([commit]) ?? [];
  if (id === undefined) throw new Error(`the commit ${commit} is missing; ${advice}`);
  return id;
}

/** Returns undefined if a commit, the repository or git is missing. */
function idsOf(commits: readonly string[]): string[] | undefined {
  const args = ['rev-parse', ...commits.map((commit) => `${commit}^{commit}`)];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim().split('\n') : undefined;
}
