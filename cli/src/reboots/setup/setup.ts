import { defineCommand, repeated } from '../../framework/index.ts';
import { tlsSanOption } from '../../setup/tls-san-option.ts';
import { agentOptions } from '../agent/agent-options.ts';

export const setupCommands = [
  defineCommand({
    usage: 'init',
    summary: 'set up a fleet and print the command for adding hosts',
    place: 'first',
    description:
      'Starts a cluster member on this host with TLS and authentication enabled, and declares ' +
      'a group whose hosts reboot one at a time, with the first host testing each update for ' +
      'an hour. With --endpoints, only adds the fleet to that store or gateway. Requires ' +
      'root, and is safe to rerun.',
    options: {
      '--notify <url>': 'webhook URL for reboot notifications; a test message is sent immediately',
      '--no-notify': 'do not set up a webhook',
      '--balancer <url>': {
        help: "URL of HAProxy's stats page, where agents check whether their hosts are in rotation; can be repeated",
        collect: repeated,
      },
      '--group <name>': 'group for the hosts (default: web)',
      '--address <address>':
        "HOST or HOST:PORT that other hosts use to reach this host's member; a new address moves a sole member (default: the default route's address)",
      ...tlsSanOption,
      '--new-token': 'replace the join token; all hosts must then rejoin',
      '--dry-run': 'print what would be done',
    },
    examples: `
lockstep reboot init --notify https://chat.example/hooks/reboots --dry-run`,
    async run(context, options) {
      const [{ init }, { thisMachine }] = await Promise.all([
        import('./init.ts'),
        import('../../setup/systemd-host.ts'),
      ]);
      return init(context, options, thisMachine(context.io.env));
    },
  }),
  defineCommand({
    usage: 'join <token> [options...]',
    shownUsage: '<token> [options] [-- AGENT OPTIONS]',
    summary: 'add this host to the fleet',
    place: 'first',
    description:
      "Writes the agent's settings, enables its service, and waits until the host is up. If " +
      'the host does not come up, the previous settings are restored. Requires root, and is ' +
      'safe to rerun. If you specify no options, a host that has already joined keeps its ' +
      'existing ones.',
    operands: {
      token: {
        help: 'the token printed by "lockstep reboot init", a file containing it, or - for standard input',
      },
      options: { help: 'additional agent options, after --' },
    },
    options: {
      '--serves <url>':
        "health check URL of this host's service, which the agent monitors and drains through its load balancer",
      '--health-port <port>': agentOptions['--health-port <port>'].help,
      '--balancer-delay <duration>': agentOptions['--balancer-delay <duration>'].help,
      '--install <how>': agentOptions['--install <how>'].help,
      '--trial-boot': agentOptions['--trial-boot'].help,
    },
    examples: `
lockstep reboot join token.txt --serves http://127.0.0.1:8080/health -- --zone rack-7`,
    async run(context, given) {
      const [{ join }, { thisMachine }] = await Promise.all([
        import('./join.ts'),
        import('../../setup/systemd-host.ts'),
      ]);
      return join(context, given, thisMachine(context.io.env));
    },
  }),
];
