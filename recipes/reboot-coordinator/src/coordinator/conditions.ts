import { type CallOptions, op } from '@lockstep/client';
import type { Fleet } from '../policy/fleet/fleet.ts';
import type { UnmetCondition } from '../policy/records/record-types.ts';
import { reasonOrDefault } from '../policy/records/record-types.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/** Returns the reason a condition is not met, or undefined if all are met. */
export type ConditionCheck = (
  conditions: readonly string[],
  signal: AbortSignal,
) => Promise<string | undefined>;

const noCheck: ConditionCheck = async () =>
  'the coordinator was started without the option checkConditions';

/** Checks the conditions of groups and of the fleet. */
export class Conditions {
  readonly #store: FleetStore;
  readonly #check: ConditionCheck;

  constructor(store: FleetStore, check: ConditionCheck = noCheck) {
    this.#store = store;
    this.#check = check;
  }

  /**
   * Checks the conditions of the fleet and of the groups with these names, and records those that
   * are not met.
   * @returns undefined if slots may be granted, or else the revision of the last result that was
   * written.
   */
  async unmetAt(
    fleet: Fleet,
    groups: ReadonlySet<string>,
    call: CallOptions & { readonly signal: AbortSignal },
  ): Promise<number | undefined> {
    const { keys } = this.#store;
    const scopes = [
      { key: keys.fleetConditions, conditions: fleet.policy.conditions, unmet: fleet.unmet },
      ...[...groups].map((name) => {
        const { policy, unmet } = fleet.group(name);
        return { key: keys.conditions(name), conditions: policy?.conditions, unmet };
      }),
    ];
    const results = await Promise.all(
      scopes.map(({ key, conditions = [], unmet }) =>
        conditions.length === 0 ? undefined : this.#checkOne({ key, conditions, unmet }, call),
      ),
    );
    const revisions = results.filter((revision) => revision !== undefined);
    return revisions.length === 0 ? undefined : Math.max(...revisions);
  }

  /**
   * Returns for each group why its conditions or those of the fleet are not met. Runs each
   * condition once.
   */
  async unmetIn(
    fleet: Fleet,
    groups: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, readonly string[]>> {
    const conditionsOf = (group: string): string[] =>
      [fleet.policy, fleet.group(group).policy].flatMap((policy) => policy?.conditions ?? []);
    const wanted = [...groups].map((group) => [group, conditionsOf(group)] as const);
    const results = await Promise.all(
      [...new Set(wanted.flatMap(([, conditions]) => conditions))].map(async (condition) => {
        const why = await this.#check([condition], signal);
        return why === undefined ? [] : [{ condition, why: reasonOrDefault(why) }];
      }),
    );
    signal.throwIfAborted();
    const unmet = results.flat();
    return new Map(
      wanted.map(([group, own]) => [
        group,
        unmet.filter((one) => own.includes(one.condition)).map(({ why }) => why),
      ]),
    );
  }

  async #checkOne(
    { key, conditions, unmet }: Scope,
    call: CallOptions & { readonly signal: AbortSignal },
  ): Promise<number | undefined> {
    const { client, clock } = this.#store;
    const why = await this.#check(conditions, call.signal);
    call.signal.throwIfAborted();
    if (why !== undefined) {
      const record: UnmetCondition = { at: clock.now(), why: reasonOrDefault(why).slice(0, 500) };
      const { header } = await client.txn({ success: [op.put(key, JSON.stringify(record))] }, call);
      return header.revision;
    }
    if (unmet === undefined) return undefined;
    return (await client.txn({ success: [op.delete(key)] }, call)).header.revision;
  }
}

interface Scope {
  readonly key: string;
  readonly conditions: readonly string[];
  readonly unmet: UnmetCondition | undefined;
}
