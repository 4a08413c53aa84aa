/**
 * Three web servers that run the store, two load balancers (guests 4 and 5) and two workers (6 and
 * 7).
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf } from '../../manual/blocks.ts';
import { addFakeKernel, fakeKernelOptions, installKernel, runningKernel } from '../fake-kernel.ts';
import type { Fleet } from '../fleet.ts';
import type { Guest } from '../guest.ts';
import { messages, startWebhook, useStoreOf, webhook } from '../init-and-join.ts';
import { floatingAddress, installBalancers } from '../keepalived.ts';
import { statisticsPage } from '../manual.ts';
import { type Scenario, untilNamed, untilPatched } from '../scenario.ts';

const { BALANCER_DEBS: debs = '' } = process.env;

const lateFailure = `ExecStart=-/bin/sh -c 'grep -q broken ${runningKernel} && sleep 40 && systemctl stop web haproxy worker'\nRemainAfterExit=yes`;

async function addService(guest: Guest, name: string, settings: string): Promise<void> {
  const unit = `[Service]\n${settings}\n[Install]\nWantedBy=multi-user.target\n`;
  await guest.write(`/etc/systemd/system/${name}.service`, unit);
  await guest.run(`systemctl enable --now ${name}`);
}

async function prepare(fleet: Fleet): Promise<void> {
  const { guests } = fleet;
  const [first, web, balancers, workers] = [
    fleet.guest(1),
    guests.slice(0, 3),
    guests.slice(3, 5),
    guests.slice(5),
  ];
  for (const guest of guests) {
    await addFakeKernel(guest);
    await addService(guest, 'late-failure', lateFailure);
  }
  for (const guest of workers)
    await addService(guest, 'worker', 'Restart=always\nExecStart=/bin/sleep 20');
  await installBalancers(balancers, web, debs);
  await startWebhook(fleet);

  await first.run('lockstep member init');
  for (const guest of web.slice(1)) {
    const invitation = await first.run(`lockstep member invite ${guest.address} 2>/dev/null`);
    await guest.run(`echo ${invitation} | lockstep member join -`);
  }
  const pages = balancers.map(({ address }) => `--balancer ${statisticsPage(address)}`).join(' ');
  await first.run(`lockstep reboot init --notify ${webhook} ${pages}`);
  await useStoreOf(fleet, first);
  const token = await first.run('cat /etc/lockstep/join-token');
  const [balancerOptions] = codeOf("docs/reboots/haproxy.md: HAProxy's own hosts", 'text');
  for (const [group, hosts, options] of [
    ['web', web, '--serves http://127.0.0.1:8080/health --'],
    ['lb', balancers, `-- ${balancerOptions.trim()}`],
    ['workers', workers, '-- --group workers --check unit:worker.service'],
  ] as const) {
    await fleet.order(
      ...`groups set ${group} --limit 1 --canary ${group} --canary-for 1m --soak 3s`.split(' '),
    );
    const join = `echo ${token} | lockstep reboot join - ${options} ${fakeKernelOptions}`;
    await Promise.all(hosts.map((host) => host.run(join)));
  }
}

export const wholeFleet: Scenario = {
  name: 'whole-fleet',
  title: 'a kernel that fails late breaks one of seven hosts',
  guests: 7,
  withoutAgents: true,
  // The HAProxy outside of the guests gets no traffic here, and this keeps it from polling the
  // agents.
  agentOptions: '--drain',
  onlyByName: true,
  whyUnavailable: () =>
    debs === ''
      ? "set BALANCER_DEBS to a directory with the guests' packages of haproxy, keepalived, curl and their dependencies"
      : undefined,
  prepare,

  async play(fleet) {
    const { guests, requests } = fleet;
    const report = async (): Promise<void> => {
      fleet.print((await fleet.ask('status')).output);
      fleet.print(`messages: ${messages.map(({ kind }) => kind).join(', ')}`);
      fleet.print(`failures in ${requests.count} requests: ${requests.failures.join(', ')}`);
    };
    const post = { method: 'POST', body: 'order=1' };
    void requests.send(floatingAddress);
    for (const path of ['/', ...Array(6).fill('/download/6')])
      void requests.send(floatingAddress, path, post);
    await fleet.during(sleep(5_000));
    await report();

    await installKernel(guests, 'k2-broken');
    await untilNamed(fleet, ['status'], 'resume --os-version k2-broken');
    // By then, the canary period would have ended.
    await fleet.during(sleep(30_000));
    await report();
    const broken = guests.filter(({ hasRebooted }) => hasRebooted);
    assert.equal(broken.length, 1);
    assert.equal(messages.filter(({ kind }) => kind === 'version blocked').length, 1);

    for (const group of ['web', 'lb', 'workers'])
      await fleet.order('groups', 'set', group, '--canary-for', '10s', '--yes');
    await installKernel(guests, 'k3');
    // An unhealthy host doesn't reboot by itself.
    for (const { name } of broken) fleet.print(await fleet.order('now', name));
    await fleet.until('all hosts run the fixed kernel', async () => {
      const kernels = guests.map((guest) => guest.run(`cat ${runningKernel}`).catch(() => ''));
      return (await Promise.all(kernels)).every((kernel) => kernel === 'k3');
    });
    await untilPatched(fleet);
    await report();
  },
};
