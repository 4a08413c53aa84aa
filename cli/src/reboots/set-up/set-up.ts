import { repeated, verb } from '../../shell/index.ts';
import { agentOptions } from '../agent/agent-options.ts';

export const setUpVerbs = [
  verb({
    usage: 'init',
    summary: 'set up a fleet, and print the command that adds a host',
    place: 'first',
    description:
      'Runs a member of the store on this host, with TLS and users. Declares a group whose hosts ' +
      'reboot one at a time, and whose first host tries each update for an hour. With --endpoints, ' +
      'adds only the fleet to that store or gateway. Can be repeated, and needs root.',
    options: {
      '--notify <url>': 'webhook for messages about reboots; it gets a first message at once',
      '--no-notify': 'set no webhook',
      '--balancer <url>': {
        help: "URL of HAProxy's statistics page, at which the agents read whether their hosts serve; can be repeated",
        collect: repeated,
      },
      '--group <name>': 'group of the hosts (web)',
      '--address <address>':
        'HOST or HOST:PORT at which other hosts reach the new member (the address of the default route)',
      '--new-token': 'replace the token; all hosts must then join again',
      '--dry-run': 'print what would be done',
    },
    examples: `
lockstep reboot init --notify https://chat.example/hooks/reboots --dry-run`,
    async run(context, options) {
      const [{ init }, { thisMachine }] = await Promise.all([
        import('./init.ts'),
        import('../../set-up/machine.ts'),
      ]);
      return init(context, options, thisMachine(context.io.env));
    },
  }),
  verb({
    usage: 'join <token> [options...]',
    shownUsage: '<token> [options] [-- OPTIONS OF THE AGENT]',
    summary: 'add this host to the fleet',
    place: 'first',
    description:
      "Writes the agent's settings, enables its service, and waits until the host is up. If " +
      'the host does not come up, restores the earlier settings. Can be repeated, and needs root. ' +
      'Without any options, a host that has joined before keeps its options.',
    operands: {
      token: {
        help: 'what "lockstep reboot init" has printed, a file with it, or - for standard input',
      },
      options: { help: 'further options of the agent, after --' },
    },
    options: {
      '--serves <url>':
        'health URL of the service on this host; the agent checks it, and drains it through its balancer',
      '--health-port <port>': agentOptions['--health-port <port>'],
      '--balancer-delay <duration>': agentOptions['--balancer-delay <duration>'],
      '--install <how>': agentOptions['--install <how>'],
      '--trial-boot': agentOptions['--trial-boot'],
    },
    examples: `
lockstep reboot join token.txt --serves http://127.0.0.1:8080/health -- --zone rack-7`,
    async run(context, given) {
      const [{ join }, { thisMachine }] = await Promise.all([
        import('./join.ts'),
        import('../../set-up/machine.ts'),
      ]);
      return join(context, given, thisMachine(context.io.env));
    },
  }),
];
