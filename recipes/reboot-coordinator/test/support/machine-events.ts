import { pause } from '@lockstep/client';
import type { Need } from '@lockstep/reboot-coordinator';
import type { Machine } from './fleet.ts';
import type { StormEvents, StormScene } from './storm-scene.ts';

/** Crashes of machines, and faults of their commands and checks. */
export function machineEvents(scene: StormScene): StormEvents {
  const { chance } = scene;
  const { cluster } = scene.fleet;
  return {
    'a crash': () => {
      const { machine } = scene;
      if (machine.isUp) machine.crash();
    },
    'a crash of a host whose service starts slowly': () => {
      const { machine } = scene;
      if (!machine.isUp) return;
      const startMs = 20_000 + chance.below(200_000);
      machine.habits.comesUp = () => {
        machine.habits.comesUp = () => {};
        machine.failChecks('it is starting');
        cluster.clock.after(startMs, () => machine.failChecks(undefined));
      };
      machine.crash(60_000 + chance.below(60_000));
    },
    'a long outage': () => {
      const { machine } = scene;
      if (machine.isUp) machine.crash(120_000 + chance.below(240_000));
    },
    'a reboot loop': () => {
      const need: Need = { needed: 'yes', reason: 'the source always requires a reboot' };
      scene.machine.need(chance.oneIn(2) ? need : undefined);
    },
    'a failed source': () => {
      scene.machine.need({ needed: 'unknown', why: 'the command was not found' });
    },
    'a rollback': () => {
      scene.machine.habits.boots = () => 'v0';
    },
    'red checks': () => {
      const { machine } = scene;
      machine.failChecks('it answers 500');
      const failingMs = 10_000 + chance.below(300_000);
      cluster.clock.after(failingMs, () => machine.failChecks(undefined));
    },
    'a repaired host': () => repair(scene.machine),
    'a hanging drain': () => {
      scene.machine.habits.drains = () => new Promise(() => {});
    },
    'a failed drain': () => {
      scene.machine.habits.drains = async () => {
        await pause(cluster.clock, 5_000);
        return { isDone: false, why: 'a migration' };
      };
    },
    'a refused reboot': () => {
      scene.machine.habits.reboots = { refused: 'an inhibitor', times: 1 + chance.below(3) };
    },
    'an ignored reboot': () => {
      scene.machine.habits.reboots = 'ignores';
    },
  };
}

/** Ends the faults of a machine. */
export function repair(machine: Machine): void {
  Object.assign(machine.habits, {
    drains: () => ({ isDone: true }),
    reboots: 'does',
    boots: undefined,
  });
  machine.failChecks(undefined);
  machine.need(undefined);
}
