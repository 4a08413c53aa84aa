/** Day two of a cluster from `member init`: names, partitions, lost disks and removed members. */
import assert from 'node:assert/strict';
import type { Guest } from '../guest.ts';
import { packageUnderTest } from '../guest-system.ts';
import { dropPackets } from '../network.ts';
import type { Scenario } from '../scenario.ts';
import { attempt, type Outcome, StoreCluster } from '../store-cluster.ts';

const dnsName = 'store.example.test';
const wipe = 'systemctl stop lockstep; rm -rf /var/lib/lockstep /srv/ssd/lockstep';

function assertSucceeded({ code, output }: Outcome): void {
  assert.equal(code, 0, output);
}

/**
 * Drops the guest's packets from its own peer port (`sport`) or to those of others (`dport`) during
 * the work.
 */
async function whileBlocked(guest: Guest, ports: string[], work: () => Promise<void>) {
  const removals = await Promise.all(
    ports.map((port) => dropPackets(guest.address, `${port} 2380`)),
  );
  await work();
  for (const remove of removals) await remove();
}

function statusAt(cluster: StoreCluster, { address }: Guest): Promise<Outcome> {
  return cluster.lockstep('status', `${address}:2379`);
}

async function forgetCredentials(cluster: StoreCluster): Promise<void> {
  await cluster.check('a command without endpoints points to admin.env', async () => {
    for (const guest of [cluster.fleet.guest(1), cluster.fleet.guest(3)])
      assert.match((await attempt(guest, 'lockstep status --timeout 1s')).output, /admin\.env/);
  });
}

async function addName(cluster: StoreCluster): Promise<void> {
  const { guests } = cluster.fleet;
  const [first, admin] = guests as [Guest, Guest];
  const processes = () =>
    Promise.all(guests.map((guest) => guest.run('systemctl show --property=MainPID lockstep')));
  await cluster.check('--tls-san adds a DNS name to three running members', async () => {
    const before = await processes();
    assertSucceeded(await attempt(first, `lockstep member init --tls-san ${dnsName}`));
    for (const guest of guests.slice(1))
      assertSucceeded(await cluster.inviteAndJoin(guest, `--tls-san ${dnsName}`));
    for (const guest of guests) assertSucceeded(await readByName(cluster, guest));
    assert.deepEqual(await processes(), before);
  });
  await cluster.check('a client connects through an SSH tunnel to localhost', async () => {
    const key = await admin.run("ssh-keygen -q -t ed25519 -N '' -f /tmp/key; cat /tmp/key.pub");
    await first.run(`mkdir -p ~root/.ssh; echo '${key}' >~root/.ssh/authorized_keys`);
    const ssh = 'ssh -i /tmp/key -o StrictHostKeyChecking=accept-new -fN';
    await admin.run(`${ssh} -L 4000:${first.address}:2379 root@${first.address} >/dev/null 2>&1`);
    assertSucceeded(await cluster.lockstep('get load/0', 'localhost:4000'));
  });
}

async function readByName(cluster: StoreCluster, { address }: Guest): Promise<Outcome> {
  await cluster.fleet.guest(2).write('/etc/hosts', `127.0.0.1 localhost\n${address} ${dnsName}\n`);
  return cluster.lockstep('get load/0', `${dnsName}:2379`);
}

async function partitionFirst(cluster: StoreCluster): Promise<void> {
  const first = cluster.fleet.guest(1);
  await whileBlocked(first, ['sport', 'dport'], async () => {
    const isLeaderless = async () => /no leader/.test((await statusAt(cluster, first)).output);
    await cluster.fleet.until(`${first.name} has no leader`, isLeaderless);
    await cluster.order('get load/0');
    for (const words of ['snapshot save /tmp/backup.snap', 'put color blue']) {
      await cluster.check(`"${words}" works while the first endpoint is partitioned`, async () =>
        assertSucceeded(await cluster.lockstep(words)),
      );
    }
  });
  await cluster.order('health --cluster');
}

async function loseOtherDisk(cluster: StoreCluster): Promise<void> {
  const guest = cluster.fleet.guest(3);
  await guest.run(`systemctl stop lockstep; mkdir /srv/ssd; mv /var/lib/lockstep /srv/ssd
    sed -i 's|^data-dir:.*|data-dir: /srv/ssd/lockstep|' /etc/lockstep/member.yaml
    systemctl start lockstep; ${wipe}`);
  await cluster.add(guest);
  await cluster.check('a repair keeps data-dir', async () =>
    assertSucceeded(await attempt(guest, 'ls /srv/ssd/lockstep/identity.json')),
  );
  await cluster.check('a repair keeps the DNS name', async () =>
    assertSucceeded(await readByName(cluster, guest)),
  );
}

async function joinBehindFirewall(cluster: StoreCluster): Promise<void> {
  const guest = cluster.fleet.guest(3);
  await guest.run(wipe);
  await whileBlocked(guest, ['sport'], async () => {
    await cluster.check('join names a closed port although the service is enabled', async () => {
      assert.match((await cluster.inviteAndJoin(guest)).output, /no member can reach this host/);
    });
    await guest.run(`if [ -d /srv/ssd ]; then install -d -o lockstep /srv/ssd/lockstep; fi
      systemctl start --no-block lockstep`);
    const responds = async () => (await statusAt(cluster, guest)).code === 0;
    await cluster.fleet.until(`${guest.name} runs without data`, responds);
    await cluster.check('a member without data is unavailable', async () => {
      const read = await cluster.lockstep('get load/0 --consistency s', `${guest.address}:2379`);
      assert.equal(read.code, 2, `exit code ${read.code}: ${read.output}`);
      assert.doesNotMatch(read.output, /authentication is not enabled/);
    });
  });
  await cluster.add(guest);
}

/**
 * Waits until the service has either come up or exited for lack of data, and requires the latter.
 */
async function checkCreatesNoCluster(cluster: StoreCluster, when: string): Promise<void> {
  const first = cluster.fleet.guest(1);
  const since = await first.run('date +@%s');
  await cluster.fleet.until(`the service has started ${when}`, async () => {
    const log = await first.run(`journalctl --unit lockstep --since ${since} --output cat`);
    return (
      /has no data/.test(log) || (await attempt(first, 'systemctl is-active lockstep')).code === 0
    );
  });
  await cluster.check(`the service creates no cluster ${when}`, async () => {
    const { code, output } = await cluster.lockstep('put stray 1', `${first.address}:2379`);
    assert.equal(code, 2, `put has exit code ${code}: ${output}`);
  });
  await cluster.check(`init creates no cluster ${when}`, async () => {
    assert.match((await attempt(first, 'lockstep member init')).output, /has had other members/);
  });
}

async function removeFirst(cluster: StoreCluster): Promise<void> {
  const { fleet } = cluster;
  const first = fleet.guest(1);
  await cluster.order(`member remove ${first.name}`);
  for (const command of ['health', 'status']) {
    await cluster.check(`${command} --cluster passes with a removed member's endpoint`, async () =>
      assertSucceeded(await cluster.lockstep(`${command} --cluster`)),
    );
  }
  await first.run('rm -r /var/lib/lockstep');
  await checkCreatesNoCluster(cluster, 'after its data was deleted');

  // Unlike join, this leaves the settings of init in place for the second case.
  await first.run(wipe);
  await cluster.order(`member add ${first.name} --peer-address ${first.address}:2380`);
  await first.run('systemctl start --no-block lockstep');
  const votes = async () => /follower|leader,/.test((await statusAt(cluster, first)).output);
  await fleet.until(`${first.name} is a voter again`, votes);

  await first.run(wipe);
  await cluster.order(`member remove ${first.name}`);
  const boots = first.boots.length;
  await first.run('systemd-run --on-active=1 --timer-property=AccuracySec=1s systemctl reboot');
  await fleet.until(
    `${first.name} has rebooted`,
    () => first.boots.length > boots && first.answers(),
  );
  await checkCreatesNoCluster(cluster, 'after a boot with an empty disk');
}

export const storeRepairs: Scenario = {
  name: 'store-repairs',
  title:
    'a cluster from init gets a name, and survives a partition, lost disks and a removed member',
  guests: 3,
  withoutAgents: true,

  async play(fleet) {
    const cluster = await StoreCluster.start(fleet);
    await forgetCredentials(cluster);
    for (const step of [addName, partitionFirst, loseOtherDisk, joinBehindFirewall, removeFirst])
      await step(cluster);
    await cluster.finish();
  },
};

export const upgradedStore: Scenario = {
  name: 'upgraded-store',
  title:
    'after an upgrade, a released cluster gets a name, and its removed first member stays down',
  guests: 3,
  withoutAgents: true,
  beginsWith: 'the latest release',

  async play(fleet) {
    const cluster = await StoreCluster.start(fleet);
    for (const guest of fleet.guests) {
      await guest.runAsService(`dpkg -i ${packageUnderTest}`);
      await cluster.order('health --cluster');
    }
    await addName(cluster);
    await removeFirst(cluster);
    await cluster.finish();
  },
};
