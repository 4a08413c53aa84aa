import { existsSync, readFileSync } from 'node:fs';
import { hasSetupMarker } from './env-file.ts';
import { type Paths, pathsBelow } from './paths.ts';

/** Returns how to reach the cluster that `init` or `join` has set up, if this host knows one. */
export function localClusterHint(paths: Paths = pathsBelow('/')): string | undefined {
  if (existsSync(paths.admin))
    return `to use this host's cluster, run ". ${paths.admin}" in a root shell first`;
  try {
    if (!hasSetupMarker(readFileSync(paths.member, 'utf8'))) return undefined;
  } catch {
    return undefined;
  }
  return `this host's member requires credentials; run the command on a host that has ${paths.admin}, or set --endpoints, --cacert and --user`;
}
