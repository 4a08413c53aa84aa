import { defineCommand } from '../../framework/index.ts';

export const nginx = defineCommand({
  usage: 'nginx <files...>',
  summary: "keep nginx's upstream servers in sync with the agents",
  connects: false,
  description:
    "Adds health checks and draining to open-source nginx. Polls each server's agent, marks " +
    'drained and failing servers as down, and reloads nginx. Runs on the nginx host until ' +
    'Ctrl-C, usually as lockstep-nginx.service, and does not need the store.',
  options: { '--health-port <port>': { help: "the agents' health port", default: '8081' } },
  help: `
Each file must be included in an upstream block, and lists up to 1000 servers, one per line:
  server 10.0.1.1:8080 weight=2;
You can edit the files at any time. Parameters and comments are kept, including your own "down".`,
  examples: `
lockstep reboot nginx /etc/nginx/lockstep.servers`,
  async run(context, options) {
    const { runPoller } = await import('./run-poller.ts');
    return runPoller(context, options);
  },
});
