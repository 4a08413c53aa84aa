import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { commits, type Release, releases } from './releases.ts';

export const root = fileURLToPath(new URL('../..', import.meta.url));

const advice =
  'run "git fetch --unshallow" in a shallow clone, or use "git clone" instead of a source archive';

/** The reason to skip tests that run a released version, or false. */
export const noHistory: string | false =
  idsOf(releases) === undefined && `the commits of the released versions are missing; ${advice}`;

/** Returns the full ID of a release's commit. @throws {Error} if the history lacks the commit. */
export function idOf(release: Release): string {
  const [id] = idsOf([release]) ?? [];
  if (id === undefined) throw new Error(`the commit of ${release} is missing; ${advice}`);
  return id;
}

/** Returns undefined if a commit, the repository or git is missing. */
function idsOf(versions: readonly Release[]): string[] | undefined {
  const args = ['rev-parse', ...versions.map((version) => `${commits[version]}^{commit}`)];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim().split('\n') : undefined;
}
