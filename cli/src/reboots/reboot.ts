import { group } from '../framework/index.ts';
import { agent, endTrialBoots } from './agent/agent.ts';
import { agentRole } from './agent/agent-role.ts';
import { fleetlock } from './fleetlock/fleetlock.ts';
import { serve } from './fleetlock/serve.ts';
import { history } from './history-command.ts';
import { importCommand } from './import-command.ts';
import { nginx } from './nginx/nginx.ts';
import { operatorCommands } from './operator-commands.ts';
import { fleet, groups } from './policies/policy-commands.ts';
import { run } from './run/run.ts';
import { setupCommands } from './setup/setup.ts';
import { statusCommands } from './status/status.ts';

export const reboot = group({
  name: 'reboot',
  summary: 'reboot a fleet of hosts, a few at a time',
  place: 'first',
  description:
    'Reboots a fleet of hosts for OS updates, within limits and maintenance windows, and ' +
    'only as long as rebooted hosts come back healthy. An agent on each host requests a ' +
    "slot and releases it once the host's checks pass. HOST is a host's ID or name.",
  commands: {
    'Set up:': setupCommands,
    'Set policies:': [groups, fleet],
    'Inspect:': [...statusCommands, history],
    'Intervene:': [run, ...operatorCommands],
    'Run agents and servers:': [
      agent,
      nginx,
      agentRole,
      endTrialBoots,
      serve,
      fleetlock,
      importCommand,
    ],
  },
});
