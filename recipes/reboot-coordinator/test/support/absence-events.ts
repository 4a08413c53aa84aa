import type { Machine } from './fleet.ts';
import type { StormEvents, StormScene } from './storm-scene.ts';

/** Hosts that leave the fleet and return. The hours of a real absence are minutes here. */
export function absenceEvents(scene: StormScene): StormEvents {
  const { chance, fleet } = scene;
  const { operator } = fleet;
  /** Takes a host down, which an operator may have paused for a repair. */
  const takeAway = async (leave: (machine: Machine) => unknown): Promise<void> => {
    const { machine } = scene;
    if (!machine.isUp) return;
    if (chance.oneIn(2)) await scene.try(operator.pause({ host: machine.id }, 'a repair'));
    if (machine.isUp) await leave(machine);
  };
  /** Longer than the groups wait for a disconnected host. */
  const awayMs = (): number => 180_000 + chance.below(180_000);
  return {
    'a host that is away until it is removed': () => takeAway((machine) => machine.crash(awayMs())),
    'a host that leaves for good and returns': () =>
      takeAway((machine) => machine.shutDown(awayMs())),
    'a decommissioned host that returns': () =>
      takeAway((machine) => {
        machine.crash(60_000 + chance.below(60_000));
        return scene.try(operator.decommission(machine.id, 'it is being repaired'));
      }),
  };
}
