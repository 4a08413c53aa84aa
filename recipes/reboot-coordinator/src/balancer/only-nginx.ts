/** How the poller tells the agent on its host that no other load balancer can take over. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasPath } from '../system/host-files.ts';

/** The `RuntimeDirectory` of lockstep-nginx.service. */
const runtimeDirectory = '/run/lockstep-nginx';
const markerName = 'only-balancer';

/** Does nothing outside of that service. */
export async function markOnlyNginx(env: NodeJS.ProcessEnv, isOnly: boolean): Promise<void> {
  if (env.RUNTIME_DIRECTORY === undefined) return;
  const marker = join(env.RUNTIME_DIRECTORY, markerName);
  await (isOnly ? writeFile(marker, '') : rm(marker, { force: true }));
}

export async function whyOnlyNginx(root: string): Promise<string | undefined> {
  if (!(await hasPath(root, join(runtimeDirectory, markerName)))) return undefined;
  return 'it needs a reboot, which will take the site down because it runs the only nginx; give its group a maintenance window, or at a convenient time, run: lockstep reboot now HOST';
}
