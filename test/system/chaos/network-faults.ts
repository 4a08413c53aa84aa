import { execFileSync } from 'node:child_process';
import { cutOff } from '../faults/fault.ts';
import type { ChaosFault } from './chaos-cluster.ts';

export const networkFaults: readonly ChaosFault[] = [
  cutOff('member'),
  {
    name: 'a member cut off from members',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const { name } = member;
      const rest = context.deployment.others(member);
      const both = rest.flatMap((other) => [
        { from: name, to: other.name, isHeld: true },
        { from: other.name, to: name, isHeld: true },
      ]);
      return `${name} ${await context.during(context.network.addFaults(...both))}`;
    },
  },
  {
    name: 'two members cut off from each other',
    async run(context) {
      const [one, other] = [await context.take('member'), await context.take('member')];
      if (one === undefined || other === undefined) return undefined;
      const [from, to] = [one.name, other.name];
      const both = [
        { from, to, isHeld: true },
        { from: to, to: from, isHeld: true },
      ] as const;
      return `${from} and ${to} ${await context.during(context.network.addFaults(...both))}`;
    },
  },
  {
    name: 'a one-way partition between members',
    async run(context) {
      const member = await context.take(context.random.pick(['leader', 'follower']));
      if (member === undefined) return undefined;
      const { name } = member;
      const isInbound = context.random.oneIn(2);
      const way = context.deployment
        .others(member)
        .map((other) =>
          isInbound
            ? { from: other.name, to: name, isHeld: true }
            : { from: name, to: other.name, isHeld: true },
        );
      const lasted = await context.during(context.network.addFaults(...way));
      return `${isInbound ? 'to' : 'from'} ${name} ${lasted}`;
    },
  },
  {
    name: 'a member cut off from clients',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const { name } = member;
      const both = [
        { from: 'clients', to: name, isHeld: true },
        { from: name, to: 'clients', isHeld: true },
      ] as const;
      // Sometimes only the answers are held back.
      const way = context.random.oneIn(2) ? both : [both[1]];
      const lasted = await context.during(context.network.addFaults(...way));
      return `${way.length === 1 ? 'answers of ' : ''}${name} ${lasted}`;
    },
  },
  {
    name: 'delay',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const { name } = member;
      const delayMs = context.random.pick([20, 100, 400]);
      const both = [
        { from: name, delayMs },
        { to: name, delayMs },
      ] as const;
      const lasted = await context.during(context.network.addFaults(...both));
      return `of ${delayMs} ms to and from ${name} ${lasted}`;
    },
  },
  {
    name: 'connections cut',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const whose = context.random.pick(['clients', 'members'] as const);
      const cut = (): void => context.network.cut(member.name, whose);
      cut();
      return `of ${member.name} and ${whose}, again ${await context.during(cut)}`;
    },
  },
  {
    name: 'packets of a member dropped',
    needs: 'routes',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const { clientAddress, peerAddress } = context.deployment.planOf(member);
      const side = context.random.pick(['dport', 'sport']);
      const rules = [clientAddress, peerAddress].map((address) => [
        'ipproto',
        'tcp',
        side,
        address.slice(address.indexOf(':') + 1),
        'blackhole',
      ]);
      for (const rule of rules) run('ip', ['rule', 'add', 'pref', '100', ...rule]);
      const lasted = await context.during(() => {
        for (const rule of rules) run('ip', ['rule', 'del', 'pref', '100', ...rule]);
      });
      return `${side === 'dport' ? 'to' : 'from'} the ports of ${member.name} ${lasted}`;
    },
  },
  {
    name: 'packet loss and delay for all processes (netem)',
    needs: 'netem',
    async run(context) {
      const device = ['dev', 'lo', 'root'];
      run('tc', ['qdisc', 'add', ...device, 'netem', 'delay', '5ms', '3ms', 'loss', '2%']);
      return context.during(() => run('tc', ['qdisc', 'del', ...device]));
    },
  },
];

function run(command: string, args: readonly string[]): void {
  execFileSync(command, args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
