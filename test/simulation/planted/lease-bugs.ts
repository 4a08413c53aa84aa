import type { PlantedBug } from './planted-bug.ts';

const core = 'server/src/core';
const member = 'server/src/member';

export const leaseBugs: readonly PlantedBug[] = [
  {
    name: 'lease-shortened-by-a-leader-change',
    edits: [
      {
        file: `${member}/background/lease-keeper.ts`,
        find: '    this.#clock.tick();\n',
        replace: '    this.#clock.tick();\n    if (!leads) this.#clock.tick();\n',
      },
    ],
    effect:
      'A follower counts lease time too fast, so leases expire early when that follower becomes the leader.',
    seeds: 20,
  },
  {
    name: 'lease-ended-in-spite-of-its-renewal',
    edits: [
      {
        file: `${core}/lease/lease-table.ts`,
        find: 'return this.#findByMark(mark) === undefined ? undefined : this.revoke(mark.id);',
        replace: 'return this.revoke(mark.id);',
      },
    ],
    effect: 'An expiry that was proposed before a renewal takes effect after it.',
    seeds: 200,
  },
  {
    name: 'lease-one-tick-short',
    edits: [
      {
        file: `${core}/lease/lease-expiry-clock.ts`,
        find: 'Math.ceil(seconds * this.#ticksPerSecond) + 1;',
        replace: 'Math.ceil(seconds * this.#ticksPerSecond) - 1;',
      },
    ],
    effect: 'A lease expires a tick too early.',
    seeds: 20,
  },
  {
    name: 'lease-keys-left-after-revoke',
    edits: [
      {
        file: `${core}/state-machine.ts`,
        find: 'for (const key of keys) yield*',
        replace: 'for (const key of keys.slice(1)) yield*',
      },
    ],
    effect: 'A key survives the revocation of its lease.',
    seeds: 20,
  },
  {
    name: 'lease-not-detached',
    edits: [
      {
        file: `${core}/mvcc/store.ts`,
        find: 'if (kv.lease !== noLease) this.#leases.detach(kv.lease, kv.key);',
        replace: '',
      },
    ],
    effect: 'A key that was rewritten without a lease is deleted when its old lease ends.',
    seeds: 200,
  },
  {
    name: 'lease-never-due',
    edits: [
      {
        file: `${member}/background/lease-keeper.ts`,
        find: 'if (outcome.ok) this.#expire();',
        replace: 'if (!outcome.ok) this.#expiring = true;',
      },
    ],
    effect: 'After one failed expiry a member never proposes another expiry.',
    seeds: 200,
  },
];
