import { group } from '../shell/index.ts';
import { agent, endTrialBoots } from './agent/agent.ts';
import { agentRole } from './agent/agent-role.ts';
import { fleetlock } from './fleetlock/fleetlock.ts';
import { serve } from './fleetlock/serve.ts';
import { history } from './history.ts';
import { importVerb } from './import.ts';
import { orderVerbs } from './orders.ts';
import { fleet, groups } from './policies/policies.ts';
import { setUpVerbs } from './set-up/set-up.ts';
import { statusVerbs } from './status/status.ts';

export const reboot = group({
  name: 'reboot',
  summary: 'reboot the hosts of a fleet, a few at a time',
  place: 'first',
  description:
    'Reboots the hosts of a fleet for OS updates, within limits and time windows, and only ' +
    'while rebooted hosts become healthy again. An agent on each host requests a slot, and ' +
    'releases it when the checks of the host pass. HOST is the id or the name of a host.',
  verbs: {
    'Set up:': setUpVerbs,
    'Set policies:': [groups, fleet],
    'Inspect:': [...statusVerbs, history],
    'Intervene:': orderVerbs,
    'Run agents and servers:': [agent, agentRole, endTrialBoots, serve, fleetlock, importVerb],
  },
});
