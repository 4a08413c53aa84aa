import { type OptionsOf, repeated } from '../../shell/index.ts';

export const stateDirDefault = '/var/lib/lockstep-reboot';

export const agentOptions = {
  '--group <name>': { help: 'group of this host', required: true },
  '--zone <zone>': 'rack or region of this host',
  '--id <id>': 'id of this host in the fleet (a hash of the machine id)',
  '--name <name>': 'name of this host in reports (the host name)',
  '--label <label>': { help: 'NAME=VALUE, to select hosts by; can be repeated', collect: repeated },
  '--member <name>': 'name of the store member on this host (found by its address)',
  '--no-member': 'do not look for a member of the store on this host',
  '--source <source>': {
    help: 'how to detect that a reboot is needed; can be repeated',
    collect: repeated,
  },
  '--serves <url>':
    'health URL of the service on this host: a --check and a --ready; the drain waits for its requests',
  '--agent-check <address>':
    'PORT or HOST:PORT at which HAProxy asks whether to send requests (2382, unless there is a --health-port or a --drain)',
  '--health-port <port>':
    'port at which balancers ask by HTTP; answers 200 while the service is healthy and not drained, and 503 otherwise',
  '--balancer-delay <duration>':
    'time that those balancers need to act on a changed answer: their interval times their threshold (150s)',
  '--check <check>': {
    help: 'check that passes while this host serves; can be repeated (its services run again after the reboot)',
    collect: repeated,
  },
  '--ready <check>': {
    help: 'check that must pass before the undrain; can be repeated',
    collect: repeated,
  },
  '--install <how>':
    'install updates inside the slot: apt, which runs unattended-upgrade, or command:LINE',
  '--trial-boot': 'boot a new kernel once, and return to the old one unless the host is verified',
  '--drain <command>': 'command that drains the host before the reboot',
  '--undrain <command>': 'command that reverses the drain after the reboot',
  '--reboot-command <command>':
    'command that reboots the host (systemctl reboot, unless an inhibitor lock forbids it)',
  '--user-grace <duration>':
    'time that logged-in users get to leave, without --reboot-command (5m)',
  '--version-command <command>': 'command that prints the running version (the kernel release)',
  '--target-command <command>':
    'command that prints the version that the host will run after the reboot (the kernel that the boot loader will start)',
  '--last-if <command>':
    'command that succeeds while the other hosts of the group must reboot first',
  '--hook-timeout <duration>': { help: 'timeout of each of these commands', default: '10m' },
  '--poll <duration>': { help: 'how often to check whether a reboot is needed', default: '1m' },
  '--leave-within <duration>': {
    help: 'maximum time for the host to go down after the reboot command',
    default: '5m',
  },
  '--verify-within <duration>': {
    help: 'maximum time for the checks to pass after the reboot',
    default: '10m',
  },
  '--ttl <duration>': {
    help: 'time without contact after which the host is reported as down',
    default: '60s',
  },
  '--decommission-on-stop':
    'remove this host from the fleet if its agent is stopped without a slot and is not back within --overdue-after of its group; for machines that are deleted',
  '--no-coordinate': 'do not run the coordinator, which grants slots, on this host',
  '--no-store-commands': 'refuse checks and conditions of the kind command: from policies',
  '--dry-run': 'print what the agent would find and do, then exit',
  '--state-dir <directory>': {
    help: 'directory for the credential of this host',
    default: stateDirDefault,
  },
  '--root <directory>': 'directory with the files of this host, for containers (/)',
  '--boot-id-file <file>':
    'file with the boot id, for containers and tests (/proc/sys/kernel/random/boot_id)',
  '--hardware-id-file <file>':
    'file with an id of the hardware, which cloned machines do not share (/sys/class/dmi/id/product_uuid)',
} as const;

export type AgentOptions = OptionsOf<typeof agentOptions>;
