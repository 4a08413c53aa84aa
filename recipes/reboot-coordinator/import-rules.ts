import type { ModuleRule } from '../../test/lint/module-rule.ts';

/**
 * The modules of this package and their allowed imports. A file belongs to the first module that
 * lists it.
 */
export const modules: readonly ModuleRule[] = [
  // Must run in browsers, too.
  { name: 'reboot: policy', files: ['recipes/reboot-coordinator/src/policy'], modules: ['base'] },
  {
    name: 'reboot: description',
    files: ['recipes/reboot-coordinator/src/description'],
    modules: ['reboot: policy'],
  },
  // Must run in browsers, too.
  {
    name: 'reboot: feed',
    files: ['recipes/reboot-coordinator/src/store/fleet-feed.ts'],
    modules: ['client', 'reboot: policy'],
  },
  // Agents, FleetLock and coordinators share only the records.
  {
    name: 'reboot: store',
    files: ['recipes/reboot-coordinator/src/store'],
    modules: ['client', 'reboot: policy', 'reboot: feed'],
  },
  {
    name: 'reboot: agent',
    files: ['recipes/reboot-coordinator/src/agent'],
    modules: ['client', 'reboot: policy', 'reboot: feed', 'reboot: store'],
  },
  {
    name: 'reboot: FleetLock',
    files: ['recipes/reboot-coordinator/src/fleetlock'],
    modules: ['client', 'reboot: policy', 'reboot: store'],
  },
  {
    name: 'reboot: coordinator',
    files: ['recipes/reboot-coordinator/src/coordinator'],
    modules: [
      'client',
      'recipes/election',
      'reboot: policy',
      'reboot: description',
      'reboot: feed',
      'reboot: store',
    ],
  },
  // The modules from here to the entry points need Node.
  {
    name: 'reboot: system',
    files: ['recipes/reboot-coordinator/src/system'],
    modules: ['base', 'client: shared on Node', 'client', 'reboot: policy'],
    node: ['*'],
  },
  {
    name: 'reboot: checks',
    files: ['recipes/reboot-coordinator/src/checks'],
    modules: [
      'base',
      'client: shared on Node',
      'client',
      'reboot: policy',
      'reboot: agent',
      'reboot: coordinator',
      'reboot: system',
    ],
    node: ['*'],
  },
  {
    name: 'reboot: balancer',
    files: ['recipes/reboot-coordinator/src/balancer'],
    modules: [
      'client: shared on Node',
      'client',
      'reboot: policy',
      'reboot: agent',
      'reboot: system',
      'reboot: checks',
    ],
    node: ['*'],
  },
  {
    name: 'reboot: nginx',
    files: ['recipes/reboot-coordinator/src/nginx'],
    modules: ['client: shared on Node', 'client', 'reboot: system', 'reboot: balancer'],
    node: ['*'],
  },
  {
    name: 'reboot: Linux',
    files: ['recipes/reboot-coordinator/src/linux'],
    modules: [
      'client: shared on Node',
      'client',
      'reboot: policy',
      'reboot: description',
      'reboot: agent',
      'reboot: coordinator',
      'reboot: system',
      'reboot: checks',
      'reboot: balancer',
    ],
    node: ['*'],
  },
  {
    name: 'reboot: webhooks',
    files: ['recipes/reboot-coordinator/src/webhooks'],
    modules: [
      'client: shared on Node',
      'client',
      'reboot: policy',
      'recipes/election',
      'reboot: description',
      'reboot: feed',
      'reboot: store',
      'reboot: coordinator',
      'reboot: system',
    ],
    node: ['*'],
  },
  {
    name: 'reboot: server',
    files: ['recipes/reboot-coordinator/src/server'],
    modules: [
      'client: shared on Node',
      'client',
      'reboot: policy',
      'reboot: feed',
      'reboot: store',
      'reboot: FleetLock',
      'reboot: coordinator',
      'reboot: system',
      'reboot: checks',
      'reboot: webhooks',
    ],
    node: ['*'],
  },
  {
    name: 'reboot: Node entry points',
    files: [
      'recipes/reboot-coordinator/src/node.ts',
      'recipes/reboot-coordinator/src/internal-node.ts',
    ],
    modules: [
      'reboot: store',
      'reboot: agent',
      'reboot: system',
      'reboot: checks',
      'reboot: balancer',
      'reboot: nginx',
      'reboot: Linux',
      'reboot: webhooks',
      'reboot: server',
    ],
  },
  {
    name: 'recipes/reboot-coordinator',
    files: ['recipes/reboot-coordinator'],
    modules: [
      'reboot: policy',
      'reboot: store',
      'reboot: agent',
      'reboot: FleetLock',
      'reboot: coordinator',
    ],
  },
];
