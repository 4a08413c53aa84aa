/** Hosts that are updated by booting a new image. */
import assert from 'node:assert/strict';
import type { Fleet } from '../fleet.ts';
import {
  bootedVersions,
  type ImageSystem,
  imitate,
  installArchive,
  offerImage,
} from '../image-hosts.ts';
import { setUpInGuests } from '../init-and-join.ts';
import { assertNoFailedRequest, type Scenario, untilNamed, untilPatched } from '../scenario.ts';

/** Follows the guide: `install.sh`, `init`, `join`, and the command from the warning. */
function imageFleet(system: ImageSystem): Pick<Scenario, 'beginsWith' | 'prepare' | 'setUp'> {
  return {
    beginsWith: 'no package',
    async prepare(fleet) {
      for (const guest of fleet.guests) await imitate(system, guest, '1.0.0');
      await assert.rejects(fleet.guest(1).run('touch /usr/local/bin/x'), /Read-only/);
      fleet.print((await installArchive(fleet.guests))[0]);
    },
    async setUp(fleet) {
      const outputs = await setUpInGuests(fleet, '-- --poll 3s --verify-within 20s');
      for (const [index, guest] of fleet.guests.entries()) {
        const [, advice] = /also reboots this host; .*run:? "?(.*?)"?$/m.exec(outputs[index]) ?? [];
        assert.ok(advice !== undefined, 'join has not warned about the other updater');
        await guest.run(advice);
      }
      await fleet.order('groups', 'set', 'web', '--canary-for', '15s', '--soak', '2s');
    },
  };
}

async function rollOut(fleet: Fleet, system: ImageSystem, version: string): Promise<void> {
  await offerImage(fleet.guests, version);
  await Promise.all(fleet.guests.map((guest) => guest.run(system.wait)));
  await untilAllRun(fleet, version);
}

async function untilAllRun(fleet: Fleet, version: string): Promise<void> {
  const allRun = async () => (await bootedVersions(fleet.guests)).every((one) => one === version);
  await fleet.until(`all hosts run ${version}`, allRun);
  await untilPatched(fleet);
  await fleet.untilAllAreUp();
}

/** Offers a bad image, and requires that it is blocked after one host has rebooted. */
async function untilBlocked(fleet: Fleet, version: string, defect: string): Promise<void> {
  const boots = () => fleet.guests.reduce((sum, guest) => sum + guest.boots.length, 0);
  const before = boots();
  await offerImage(fleet.guests, `${version} ${defect}`);
  await untilNamed(fleet, ['status'], `resume --os-version ${version}`);
  await fleet.hold('no other host has rebooted', 30_000);
  fleet.print((await fleet.ask('status')).output);
  assert.equal(boots(), before + 1);
}

export function imageFallback(system: ImageSystem): Scenario {
  return {
    name: `${system.name}-fallback`,
    title: 'an image that does not boot is blocked, and its fix needs no command',
    guests: 2,
    ...imageFleet(system),
    async play(fleet) {
      await untilBlocked(fleet, '2.0.0', 'unbootable');
      await rollOut(fleet, system, '3.0.0');
      assertNoFailedRequest(fleet);
    },
  };
}

export function imageWithoutRuntime(system: ImageSystem): Scenario {
  return {
    name: `${system.name}-runtime`,
    title: 'an image that breaks a service of its own is blocked',
    guests: 2,
    ...imageFleet(system),
    async play(fleet) {
      await untilBlocked(fleet, '2.0.0', 'no-runtime');
      await untilNamed(fleet, ['status'], 'runtime.service');
      assertNoFailedRequest(fleet);
    },
  };
}

export function imageMonth(system: ImageSystem): Scenario {
  return {
    name: `${system.name}-month`,
    title: 'a good image, one that breaks the service, one that falls back, and their fixes',
    guests: 3,
    ...imageFleet(system),
    async play(fleet) {
      const { guests } = fleet;
      await rollOut(fleet, system, '2.0.0');

      await untilBlocked(fleet, '3.0.0', 'broken');
      const versions = await bootedVersions(guests);
      assert.deepEqual(versions.toSorted(), ['2.0.0', '2.0.0', '3.0.0']);
      await offerImage(guests, '4.0.0');
      await Promise.all(guests.map((guest) => guest.run(system.wait)));
      await guests[versions.indexOf('3.0.0')].run(system.repair).catch(() => {});
      await untilAllRun(fleet, '4.0.0');

      await untilBlocked(fleet, '5.0.0', 'unbootable');
      assert.deepEqual(await bootedVersions(guests), ['4.0.0', '4.0.0', '4.0.0']);
      await rollOut(fleet, system, '6.0.0');
      fleet.print(`\n${await fleet.order('history')}`);
      assertNoFailedRequest(fleet);
    },
  };
}
