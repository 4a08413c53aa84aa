/** Lets `reboot` commands work without options on a host that `init` or `join` has set up. */
import { existsSync, readFileSync } from 'node:fs';
import { UsageError } from '../../framework/index.ts';
import { markerIn, variablesIn } from '../../host-files/env-file.ts';
import { type Paths, pathsBelow } from '../../host-files/paths.ts';
import { withKnownMembers } from '../agent/known-members.ts';

export interface LocalAccess {
  readonly path: string;
  readonly variables: Readonly<Record<string, string>>;
}

/**
 * Returns the admin's environment variables, or else the agent's. @throws UsageError if only root
 * can read them.
 */
export function localAccess(paths: Paths = pathsBelow('/')): LocalAccess | undefined {
  const files = [
    { path: paths.admin, sign: paths.dropIn },
    { path: paths.agent, sign: paths.agentCa },
  ];
  for (const { path, sign } of files) {
    try {
      const text = readFileSync(path, 'utf8');
      // Use only files that a `reboot` command wrote. A store from `member init` may have no fleet,
      // and the agent may use another one.
      if (markerIn(text)?.startsWith('reboot') !== true) continue;
      const variables = variablesIn(text);
      const endpoints = withKnownMembers(
        variables.LOCKSTEP_ENDPOINTS?.split(',') ?? [],
        paths.agentState,
      );
      return { path, variables: { ...variables, LOCKSTEP_ENDPOINTS: endpoints.join() } };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EACCES' && existsSync(sign))
        throw new UsageError(
          `only root can read the credentials in ${path}; use sudo or specify --endpoints`,
        );
    }
  }
  return undefined;
}
