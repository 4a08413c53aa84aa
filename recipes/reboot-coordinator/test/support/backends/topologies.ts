/** HAProxy configurations that people really use, with the groups of their hosts. */
import type { Chance } from '../storm-scene.ts';

export interface Topology {
  /** The hosts of each group. Any other host is outside the fleet. */
  readonly groups: Readonly<Record<string, readonly string[]>>;
  /** Each server as `HOST[:PORT] [backup] [no-agent-check] [down]`. */
  readonly backends: Readonly<Record<string, readonly string[]>>;
  /** The hosts that run HAProxy. Default: one outside the fleet. */
  readonly balancers?: readonly string[];
  /** The groups that name no stats page, and whose agents have no `--serves`. */
  readonly unaware?: readonly string[];
}

const named = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`);

export const topologies = {
  'one group': (chance) => {
    const web = named('w', 2 + chance.below(3));
    return { groups: { web }, backends: { web } };
  },
  'two groups in one backend': (chance) => {
    const web = named('w', 1 + chance.below(2));
    return { groups: { early: ['e1'], web }, backends: { web: ['e1', ...web] } };
  },
  'overlapping backends': () => ({
    groups: { web: ['w1', 'w2'], api: ['a1', 'a2'] },
    backends: { web: ['w1', 'w2'], api: ['a1', 'a2'], search: ['w1:9200', 'a1:9200'] },
  }),
  'several ports on each host': () => ({
    groups: { web: ['w1', 'w2'] },
    backends: { web: ['w1', 'w1:8081', 'w2', 'w2:8081'] },
  }),
  'a server outside the fleet': () => ({
    groups: { web: ['w1', 'w2'] },
    backends: { web: ['w1', 'w2', 'old no-agent-check'] },
  }),
  'a standby': () => ({
    groups: { main: ['m1'], standby: ['s1'] },
    backends: { web: ['m1', 's1 backup'] },
  }),
  'a database with one primary': () => ({
    groups: { web: ['w1', 'w2'], db: ['d1', 'd2'] },
    backends: { web: ['w1', 'w2'], primary: ['d1 no-agent-check', 'd2 no-agent-check down'] },
    unaware: ['db'],
  }),
  'the only load balancer': () => ({
    groups: { web: ['w1', 'w2'], lb: ['lb1'] },
    backends: { web: ['w1', 'w2'] },
    balancers: ['lb1'],
    unaware: ['lb'],
  }),
  'an apology page': () => ({
    groups: { early: ['e1'], web: ['w1'] },
    backends: { web: ['e1', 'w1', 'sorry backup no-agent-check'] },
  }),
  'an admin backend on one host': (chance) => ({
    groups: { web: ['w1', 'w2'] },
    backends: {
      web: ['w1', 'w2'],
      admin: [chance.pick(['w2:9000', 'w2:9000 no-agent-check'])],
    },
  }),
  'a pair of load balancers': (chance) => ({
    ...chance.pick([
      { groups: { web: ['w1', 'w2'], lb: ['lb1', 'lb2'] } },
      { groups: { web: ['w1', 'w2'], lb: ['lb1'], spare: ['lb2'] } },
    ]),
    backends: { web: ['w1', 'w2'] },
    balancers: ['lb1', 'lb2'],
    unaware: ['lb', 'spare'],
  }),
} satisfies Record<string, (chance: Chance) => Topology>;

export type TopologyName = keyof typeof topologies;
