import type { Machine, TestFleet } from './fleet.ts';

/** Random choices that depend only on the seed. */
export interface Chance {
  below(bound: number): number;
  oneIn(times: number): boolean;
  pick<Item>(items: readonly Item[]): Item;
}

/** Faults and operations by name. */
export type StormEvents = Readonly<Record<string, () => unknown>>;

export const stormGroups = ['web', 'api', 'db'];

/** A fleet in a storm, and the random choices of its events. */
export class StormScene {
  readonly fleet: TestFleet;
  readonly chance: Chance;

  constructor(fleet: TestFleet, chance: Chance) {
    this.fleet = fleet;
    this.chance = chance;
  }

  get machines(): readonly Machine[] {
    return [...this.fleet.machines.values()];
  }

  /** A random machine. */
  get machine(): Machine {
    return this.chance.pick(this.machines);
  }

  /** The name of a random group. */
  get group(): string {
    return this.chance.pick(stormGroups);
  }

  /** Runs an operator's request, which may be refused or fail. */
  async try(what: Promise<unknown>): Promise<void> {
    await this.fleet.run(what.catch(() => {}));
  }
}
