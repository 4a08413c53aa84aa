/** A store comes back at another address, and its agents follow by the steps that `init` prints. */
import assert from 'node:assert/strict';
import type { Fleet } from '../fleet.ts';
import type { Guest } from '../guest.ts';
import { useStoreOf } from '../init-and-join.ts';
import { floatAddress } from '../network.ts';
import { type Scenario, untilDone, untilRebooted } from '../scenario.ts';
import { attempt } from '../store-cluster.ts';

const asRoot = '. /etc/lockstep/admin.env; lockstep';
const [oldAddress, newAddress] = ['10.0.2.1', '10.0.2.2'];

/** The guests have no SSH keys, so the scenario carries the invitations and tokens. */
async function addMembers(
  first: Guest,
  others: readonly Guest[],
  addressOf = (guest: Guest) => guest.address,
): Promise<string> {
  let output = '';
  for (const guest of others) {
    const invitation = await first.run(`lockstep member invite ${addressOf(guest)} 2>/dev/null`);
    output = await guest.run(`echo ${invitation} | lockstep member join - 2>&1`);
  }
  assert.match(output, /3 voters and can tolerate the loss of 1 host/);
  return output;
}

async function joinAgents(fleet: Fleet, store: Guest, agents: readonly Guest[], options = '') {
  await useStoreOf(fleet, store);
  const token = await store.run('cat /etc/lockstep/join-token');
  const join = `echo ${token} | lockstep reboot join - ${options}`;
  for (const output of await Promise.all(agents.map((guest) => guest.run(join))))
    fleet.print(output);
}

async function startFleet(fleet: Fleet, agents: readonly Guest[]): Promise<void> {
  const store = fleet.guest(1);
  await store.run(`lockstep reboot init --no-notify --address ${oldAddress}
    ${asRoot} reboot groups set web --soak 1s; lockstep put color blue`);
  await joinAgents(fleet, store, agents, '--serves http://127.0.0.1:8080/health');
}

async function assertReboots(fleet: Fleet, guest: Guest): Promise<void> {
  await fleet.order('now', guest.name);
  await untilRebooted(fleet, guest);
  await untilDone(fleet, guest);
}

export const storeRestore: Scenario = {
  name: 'store-restore',
  title: 'three members are restored from only a backup file, and an agent follows',
  guests: 4,
  withoutAgents: true,

  async play(fleet) {
    const [lost, agent] = [fleet.guest(1), fleet.guest(4)];
    await floatAddress('add', oldAddress, lost.address);
    await startFleet(fleet, [agent]);
    await addMembers(lost, [fleet.guest(2), fleet.guest(3)]);
    const backup = await lost.run(
      `${asRoot} snapshot save /tmp/b >/dev/null; gzip </tmp/b | base64 -w0`,
    );

    const first = await fleet.replace(1);
    await first.run(`echo ${backup} | base64 -d | gunzip >/tmp/backup.snap`);
    const restore = 'lockstep member init --restore /tmp/backup.snap';
    assert.match((await attempt(first, restore)).output, /old cluster is still responding/);
    const others = [await fleet.replace(2), await fleet.replace(3)];
    const printed = await first.run(`${restore} 2>&1`);
    fleet.print(printed);
    await addMembers(first, others);
    assert.match(
      await first.run(`${asRoot} get color --endpoints ${others[1].address}:2379`),
      /blue/,
    );

    await first.run(/^ +(.*lockstep reboot init.*)/m.exec(printed)[1]);
    await joinAgents(fleet, first, [agent]);
    await first.run(/^ +(lockstep reboot resume.*)/m.exec(printed)[1]);
    await assertReboots(fleet, agent);
  },
};

export const localBackups: Scenario = {
  name: 'local-backups',
  title:
    'members back up unattended, spare a nearly full disk, and are restored from such a backup',
  guests: 3,
  withoutAgents: true,

  async play(fleet) {
    const guests = [1, 2, 3].map((number) => fleet.guest(number));
    const [first, ...others] = guests;
    const backups = '/var/backups/lockstep';
    assert.match(
      await first.run(`lockstep member init; ${asRoot} put color blue`),
      /^enabled lockstep-backup.timer/,
    );
    assert.match(await first.run(`ls ${backups}`), /^lockstep-.*\.snap$/m);
    await addMembers(first, others);
    for (const guest of guests) {
      const listing = await guest.run(`systemctl is-active --quiet lockstep-backup.timer
        for run in 1 2 3 4 5 6; do systemctl reset-failed; systemctl start lockstep-backup; sleep 1; done
        stat --format '%U %a' ${backups} ${backups}/*`);
      assert.equal(listing, `root 750${'\nroot 600'.repeat(5)}`);
    }

    for (const guest of guests)
      await guest.run('systemctl stop lockstep; rm -r /var/lib/lockstep/*');
    assert.match(
      await first.run(`systemctl start lockstep 2>/dev/null || systemctl stop lockstep
        journalctl --sync; journalctl --unit lockstep --lines 20 --output cat`),
      /--restore \/var\/backups\/lockstep\/lockstep-/,
    );
    await first.run(`lockstep snapshot restore $(ls ${backups}/* | tail -1) --config /etc/lockstep/member.yaml
      systemctl start lockstep`);
    await addMembers(first, others);
    assert.match(
      await first.run(`${asRoot} get color --endpoints ${others[1].address}:2379`),
      /blue/,
    );

    const small = await others[0].run(`systemctl stop lockstep
      mkdir /small; mount -t tmpfs -o size=300m tmpfs /small
      cp -a /var/lib/lockstep /small/data; mkdir /small/backups
      mount --bind /small/data /var/lib/lockstep; mount --bind /small/backups ${backups}
      systemctl start lockstep
      fallocate --length $(($(df --output=avail -B1 /small | tail -1) - 120000000)) /small/filler
      systemctl reset-failed; ! systemctl start lockstep-backup 2>/dev/null
      ls ${backups} | wc -l; journalctl --sync; journalctl --unit lockstep-backup --lines 6 --output cat
      rm /small/filler; systemctl start lockstep-backup; ls ${backups} | wc -l`);
    assert.match(small, /^0\n.*skipped this backup, because the member needs.*\n1$/s);
  },
};

export const storeMove: Scenario = {
  name: 'store-move',
  title: 'a sole member moves to a new address, and its agents follow',
  guests: 2,
  withoutAgents: true,

  async play(fleet) {
    const store = fleet.guest(1);
    await floatAddress('add', oldAddress, store.address);
    await startFleet(fleet, fleet.guests);
    await floatAddress('delete', oldAddress, store.address);
    await floatAddress('add', newAddress, store.address);
    await store.run('systemctl restart --no-block lockstep');
    assert.match(
      (await attempt(store, 'lockstep reboot init')).output,
      /rerun init with --address/,
    );

    fleet.print(await store.run(`lockstep reboot init --address ${newAddress}`));
    await joinAgents(fleet, store, fleet.guests);
    assert.match(await store.run(`${asRoot} get color`), /blue/);
    await assertReboots(fleet, fleet.guest(2));
  },
};

export const storeRenumber: Scenario = {
  name: 'store-renumber',
  title: 'all three addresses change while the first member is behind, and no write is lost',
  guests: 3,
  withoutAgents: true,

  async play(fleet) {
    const [first, ...others] = fleet.guests;
    const [before, after] = [10, 20].map(
      (base) => (guest: Guest) => `10.0.2.${base + fleet.guests.indexOf(guest)}`,
    );
    for (const guest of fleet.guests) await floatAddress('add', before(guest), guest.address);
    await first.run(`lockstep member init --address ${before(first)}`);
    await addMembers(first, others, before);
    await first.run(`systemctl stop lockstep
      ${asRoot} put color blue --endpoints ${others.map((guest) => `${before(guest)}:2379`)}`);
    for (const guest of fleet.guests) {
      await guest.run('systemctl stop lockstep');
      await floatAddress('delete', before(guest), guest.address);
      await floatAddress('add', after(guest), guest.address);
    }

    await first.run(`systemctl start --no-block lockstep
      timeout 60 sh -c 'until journalctl -u lockstep | grep -q "init --address"; do sleep 1; done'`);
    const move = (guest: Guest) => `lockstep member init --address ${after(guest)}`;
    const { output: steps } = await attempt(first, move(first));
    fleet.print(steps);
    const dryRun = /"(lockstep member recover --data-dir .*?)"/.exec(steps)[1];
    const copies = [];
    for (const guest of fleet.guests) {
      const { output } = await attempt(guest, `systemctl stop lockstep; ${dryRun}`);
      fleet.print(output);
      const [term, index] = /term (\d+), index (\d+)/.exec(output).slice(1).map(Number);
      copies.push({ guest, term, index });
    }
    const [{ guest: chosen }, ...rest] = copies.sort(
      (a, b) => b.term - a.term || b.index - a.index,
    );
    assert.notEqual(chosen, first);
    await chosen.run(`${dryRun} --yes`);
    assert.match((await attempt(chosen, move(chosen))).output, /copy \S+ca.pem/);
    const files = steps.match(/\/etc\/lockstep\/[\w.-]+/g).join(' ');
    const archive = await first.run(`tar -cP ${files} | gzip | base64 -w0`);
    await chosen.run(`echo ${archive} | base64 -d | tar -xzP; ${move(chosen)}`);
    const joined = await addMembers(
      chosen,
      rest.map(({ guest }) => guest),
      after,
    );
    fleet.print(joined);
    assert.match(joined, /from before the recovery or restore, and was moved to/);
    for (const guest of fleet.guests)
      assert.match(
        await chosen.run(`${asRoot} get color --endpoints ${after(guest)}:2379`),
        /blue/,
      );
  },
};
