/** Lists all commands. */

import { auth } from './auth/auth.ts';
import { role } from './auth/role.ts';
import { user } from './auth/user.ts';
import { certs } from './certificates/certs.ts';
import { checkVerbs, clusterVerbs } from './cluster/cluster.ts';
import { migrate } from './cluster/migrate.ts';
import { configurationVerbs } from './configuration/configuration.ts';
import { elect } from './elections/elect.ts';
import { files } from './files/files.ts';
import { helpVerbs } from './help/help.ts';
import { jobs } from './jobs/jobs.ts';
import { keyVerbs } from './keys/keys.ts';
import { lease } from './leases/lease.ts';
import { lockVerbs } from './locks/locks.ts';
import { reboot } from './reboots/reboot.ts';
import { localAccess } from './reboots/set-up/local-access.ts';
import { type Program, programWith } from './root-command.ts';
import { serveVerbs } from './serve/serve.ts';
import type { Io } from './shell/index.ts';
import { snapshot } from './snapshots/snapshot.ts';

const verbs = {
  'Rolling reboots:': [reboot],
  'Locks:': lockVerbs,
  'Elections and jobs:': [elect, jobs],
  'Keys and configuration:': [...keyVerbs, ...configurationVerbs, files],
  'Leases:': [lease],
  'Running a cluster:': [...serveVerbs, ...checkVerbs],
  'Cluster maintenance:': [...clusterVerbs, snapshot, migrate, certs],
  'Users and roles:': [role, user, auth],
  'Help and completion:': helpVerbs,
};

/** @param args see {@link programWith}. */
export function buildProgram(io: Io, args?: readonly string[]): Program {
  return programWith({ verbs, localAccess }, io, args);
}
