import type { Command } from 'commander';
import { commandsTopic } from './command-lists.ts';

/** What `lockstep help NAME` prints if NAME is not a command. */
export const topics: Readonly<Record<string, (program: Command) => string>> = {
  commands: commandsTopic,
  'exit-codes': () => `Exit codes:

  0  Success. For health, all endpoints are healthy. Also returned when watch, get --watch,
     lease keep-alive, serve or dev is stopped with Ctrl-C.
  1  The arguments are invalid or the store rejected the request. Nothing was changed. Also:
       health            an endpoint is unhealthy
       lease keep-alive  the lease has expired
       serve, dev        a member failed
       import, revert    the changes were not confirmed, or a key was modified concurrently
                         (the error reports how much was written)
  2  No member responded in time. Nothing was changed. For status, an endpoint did not respond.
  3  A write was sent, but its outcome is unknown. Read the key before you retry.
  4  The command run by watch --exit-on-error or files --once failed.
  5  A check failed:
       import --check, revert --check  there are differences
       import --wait                   a reader rejects the settings or did not receive them
       reboot patched                  the fleet is not patched
       jobs --check                    a job needs attention
  6  import --wait: the settings are stored, but it is unconfirmed whether their readers use them.

"lock", "semaphore acquire" and "elect" return the exit code of the command they run, or 128 plus
the signal number if a signal interrupted the command or the wait. Without a command, they exit with
0 when stopped with Ctrl-C. They also use these codes:

  121  Not acquired within --wait, or not immediately available with --try. The command was not run.
  122  The lock, permit or leadership was lost, and the command was stopped.
  125  No member responded, the outcome is unknown, or the store rejected the request. The command
       was not run.
  126  The command is not executable.
  127  The command was not found.

They still exit with 1 for invalid arguments. "reboot fleetlock lock" exits with 0 once it holds the
reboot slot, and with 121 if no slot became free within --wait. "reboot run" uses the codes of
"lock", but 122 means that the command succeeded and the host was not verified afterward.
`,
  environment: () => `Environment variables:

  LOCKSTEP_ENDPOINTS  cluster endpoints, as comma-separated host:port (--endpoints)
  LOCKSTEP_DISCOVERY_SRV
                      domain whose SRV records list the endpoints (--discovery-srv)
  LOCKSTEP_DISCOVERY_SRV_NAME
                      cluster name in those SRV records (--discovery-srv-name)
  LOCKSTEP_CACERT     CA certificates for verifying members (--cacert)
  LOCKSTEP_CERT       client certificate (--cert)
  LOCKSTEP_KEY        private key for the client certificate (--key)
  LOCKSTEP_TLS_KEY    used instead when LOCKSTEP_KEY is unset or holds the key of a "watch" event
  LOCKSTEP_USER       user, as NAME or NAME:PASSWORD (--user)
  LOCKSTEP_PASSWORD   the user's password; unlike --user, it is not visible in the process list
  LOCKSTEP_ETCD_USER  migrate: etcd credentials, as NAME:PASSWORD (--etcd-user)
  LOCKSTEP_CONFIG     serve: YAML configuration file (--config)
  LOCKSTEP_<SETTING>  serve: any setting, for example LOCKSTEP_DATA_DIR for --data-dir
  ETCD_ROOT_PASSWORD  serve: enables authentication on a new cluster, with this root password
  NO_COLOR            disables color if not empty (color is only used on terminals)

Flags override environment variables, which for serve override the YAML file. If the TLS variables
are not set, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY are used instead.

"lockstep watch", "lockstep lock", "lockstep semaphore acquire" and "lockstep elect" also set
environment variables for the commands they run. See their help for details.
`,
};
