import type { Limit } from '@lockstep/reboot-coordinator';
import type { StormEvents, StormScene } from './storm-scene.ts';

/** How `lockstep reboot groups set` changes limits without a terminal. */
export const slowly = { holdBackMs: 5 * 60_000 };

/** Orders of an operator, some of them with typing errors. */
export function operatorEvents(scene: StormScene): StormEvents {
  const { chance, fleet } = scene;
  const { operator } = fleet;
  const smallLimit = (): Limit =>
    chance.oneIn(2) ? { count: 1 + chance.below(3) } : { percent: 25 * (1 + chance.below(2)) };
  return {
    'a limit change': () =>
      scene.try(operator.setGroup(scene.group, { limit: smallLimit() }, slowly)),
    'a limit without its percent sign': () =>
      scene.try(operator.setGroup(scene.group, { limit: { count: 25 } }, slowly)),
    'a limit for a misspelt group': () =>
      scene.try(operator.setGroup('wbe', { limit: { count: 2 + chance.below(20) } }, slowly)),
    'a raised write-off': () => {
      const writeOff = chance.below(12);
      return scene.try(
        chance.oneIn(2)
          ? operator.setFleet({ writeOff }, slowly)
          : operator.setGroup(scene.group, { writeOff }, slowly),
      );
    },
    'a change of the limits of zones and the fleet': () => {
      const zoneLimit = chance.oneIn(4) ? undefined : smallLimit();
      const change = { limit: { count: 2 + chance.below(8) }, zoneLimit };
      return scene.try(operator.setFleet(change, slowly));
    },
    'a change of windows': () => {
      const windows = chance.oneIn(3) ? undefined : [windowAt(scene)];
      return scene.try(operator.setGroup(scene.group, { windows }));
    },
    'a pause': () => scene.try(operator.pause({ group: scene.group }, 'a test')),
    'a resume': () => scene.try(operator.resume({ group: scene.group })),
    'a pause of a host': () => scene.try(operator.pause({ host: scene.machine.id }, 'a repair')),
    'a resume of a host': () => scene.try(operator.resume({ host: scene.machine.id })),
    'a release': () => scene.try(operator.release(scene.machine.id, 'a test')),
    'a release of the wrong host': () => {
      const { holders } = fleet.monitor;
      if (holders.length === 0) return undefined;
      return scene.try(operator.release(chance.pick(holders), 'the wrong host'));
    },
    'an immediate reboot': () => scene.try(operator.now(scene.machine.id, 'a test')),
  };
}

/** Returns a window of some minutes that is open or opens soon. */
function windowAt({ chance, fleet }: StormScene): string {
  const minute = Math.floor(fleet.monitor.wallMs / 60_000) % 1440;
  const from = minute + chance.below(3);
  return `daily ${timeText(from)}-${timeText(from + 2 + chance.below(8))}`;
}

function timeText(minute: number): string {
  const [hours, minutes] = [Math.floor(minute / 60), minute % 60];
  return `${String(hours).padStart(2, '0')}:${String(minutes).padStart(2, '0')}`;
}
