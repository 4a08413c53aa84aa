/** Lists all commands. */

import { auth } from './auth/auth.ts';
import { role } from './auth/role.ts';
import { user } from './auth/user.ts';
import { certs } from './certificates/certs.ts';
import { checkCommands, clusterCommands } from './cluster/cluster-commands.ts';
import { migrate } from './cluster/migrate-command.ts';
import { configurationCommands } from './configuration/configuration-commands.ts';
import { elect } from './elections/elect.ts';
import { exporter } from './exporter/exporter.ts';
import { files } from './files/files-command.ts';
import type { Io } from './framework/index.ts';
import { helpCommands } from './help/help.ts';
import { jobs } from './jobs/jobs.ts';
import { keyCommands } from './keys/key-commands.ts';
import { lease } from './leases/lease.ts';
import { lockCommands } from './locks/lock-commands.ts';
import { reboot } from './reboots/reboot.ts';
import { localAccess } from './reboots/setup/local-credentials.ts';
import { type Program, programWith } from './root-command.ts';
import { serveCommands } from './serve/serve.ts';
import { snapshot } from './snapshots/snapshot.ts';

const commands = {
  'Rolling reboots:': [reboot],
  'Locks:': lockCommands,
  'Elections and jobs:': [elect, jobs, exporter],
  'Keys and configuration:': [...keyCommands, ...configurationCommands, files],
  'Leases:': [lease],
  'Running a cluster:': [...serveCommands, ...checkCommands],
  'Cluster maintenance:': [...clusterCommands, snapshot, migrate, certs],
  'Users and roles:': [role, user, auth],
  'Help and completion:': helpCommands,
};

/** Builds the CLI with all of its commands. @param args see {@link programWith}. */
export function buildProgram(io: Io, args?: readonly string[]): Program {
  return programWith({ commands, localAccess }, io, args);
}
