import type { Command } from 'commander';
import { commandsTopic } from './verb-lists.ts';

/** What `lockstep help NAME` prints, if NAME is not a verb. */
export const topics: Readonly<Record<string, (program: Command) => string>> = {
  commands: commandsTopic,
  'exit-codes': () => `Exit codes of lockstep:

  0  success. watch, get --watch, lease keep-alive, serve and dev: stopped by Ctrl-C. health: all
     endpoints are healthy.
  1  invalid arguments, or refused by the store; nothing was changed. health: an endpoint is
     unhealthy. lease keep-alive: the lease has expired. serve and dev: a member failed. import and
     revert: not confirmed, or a key was modified meanwhile; the error says how much was written.
  2  no member answered in time; nothing was changed. status: an endpoint did not answer.
  3  a write was sent, but its outcome is unknown: read the key before you retry.
  4  watch --exit-on-error, files --once: the command failed.
  5  import --check and revert --check: there are differences. reboot patched: not patched.
     jobs --check: a job needs attention.

"lock", "semaphore acquire" and "elect" exit with the code of their command, or with 128 plus the
number of the signal that ended the command or the wait. Without a command, they exit with 0 when
stopped by Ctrl-C. They have these additional codes:

  121  not acquired within --wait, or immediately with --try. The command was not run.
  122  the lock, permit or leadership was lost, and the command was stopped.
  125  no answer, an unknown outcome, or refused by the store. The command was not run.
  126  the command is not executable.
  127  command not found.

They also exit with 1 for invalid arguments. "reboot fleetlock lock" exits with 0 when it holds the
slot, and with 121 when no slot was free within --wait.
`,
  environment: () => `Environment variables of lockstep:

  LOCKSTEP_ENDPOINTS  endpoints of the cluster, comma-separated host:port (--endpoints)
  LOCKSTEP_DISCOVERY_SRV
                      domain whose SRV records contain the endpoints (--discovery-srv)
  LOCKSTEP_DISCOVERY_SRV_NAME
                      name of the cluster in these SRV records (--discovery-srv-name)
  LOCKSTEP_CACERT     CA certificates to verify members (--cacert)
  LOCKSTEP_CERT       client certificate (--cert)
  LOCKSTEP_KEY        private key of the certificate (--key)
  LOCKSTEP_TLS_KEY    the same, if LOCKSTEP_KEY is not set or is the key of an event of "watch"
  LOCKSTEP_USER       user, as NAME or NAME:PASSWORD (--user)
  LOCKSTEP_PASSWORD   password of the user; unlike --user, not visible in the process list
  LOCKSTEP_ETCD_USER  migrate: user of the etcd cluster, as NAME:PASSWORD (--etcd-user)
  LOCKSTEP_CONFIG     serve: YAML file with settings (--config)
  LOCKSTEP_<SETTING>  serve: a setting, for example LOCKSTEP_DATA_DIR for --data-dir
  ETCD_ROOT_PASSWORD  serve: enables authentication of a new cluster, with this password for the user root
  NO_COLOR            disables colours if not empty; they are only used on terminals

Flags override variables, and the variables of serve override the YAML file. If the TLS variables
are not set, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY apply.

"lockstep watch", "lockstep lock", "lockstep semaphore acquire" and "lockstep elect" set variables
for the commands that they run; see their help.
`,
};
