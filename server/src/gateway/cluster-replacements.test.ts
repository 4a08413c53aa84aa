import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '@lockstep/client/internal/protocol';
import {
  ClusterReplacements,
  noReplacements,
  type ReplacementHistory,
} from './cluster-replacements.ts';
import type { UpstreamCalls } from './upstream-types.ts';

/** The keys of an etcd, which only users may read if `needsUser` is set. */
class Keys {
  needsUser = false;
  readonly values = new Map<string, Uint8Array>();
  readonly calls = {
    call: async (method: { readonly name: string }, request: unknown, user: unknown) => {
      if (this.needsUser && user === undefined) throw new RequestError('user_name_empty');
      const { key, value } = request as { readonly key: Uint8Array; readonly value: Uint8Array };
      const name = Buffer.from(key).toString('latin1');
      if (method.name === 'Put') this.values.set(name, value);
      const found = this.values.get(name);
      return { kvs: found === undefined ? [] : [{ value: found }] };
    },
  } as unknown as UpstreamCalls;
}

const root = { name: 'root', token: 'root.1' };

/** Begins a gateway after `past`; `next` is what it passes on when the cluster is replaced. */
async function gateway(keys: Keys, past = noReplacements) {
  const begun: { replacements: ClusterReplacements; next: ReplacementHistory | undefined } = {
    next: undefined,
    replacements: new ClusterReplacements(past, (next) => {
      begun.next = next;
    }),
  };
  await begun.replacements.begin(keys.calls);
  return begun;
}

test('all gateways show clients the same new id after a restore, also one that did not notice it', async () => {
  const keys = new Keys();
  const [first, second] = [await gateway(keys), await gateway(keys)];
  const before = first.replacements.advertisedIds('7');
  assert.equal(before.clusterId, '7');
  first.replacements.recordRestore();
  const anew = await gateway(keys, first.next);
  await anew.replacements.share(keys.calls, root);
  const shown = anew.replacements.advertisedIds('7');
  assert.notEqual(shown.clusterId, '7');
  assert.ok(shown.formerClusterIds.includes('7'), 'clients read their keys again');
  await second.replacements.share(keys.calls, root);
  const later = await gateway(keys, second.next);
  const newest = await gateway(keys);
  assert.deepEqual(later.replacements.advertisedIds('7'), shown);
  assert.deepEqual(newest.replacements.advertisedIds('7'), shown);
});

test('a restore of a backup from before an earlier restore gets another id than that one', async () => {
  const keys = new Keys();
  const first = await gateway(keys);
  first.replacements.recordRestore();
  const second = await gateway(keys, first.next);
  await second.replacements.share(keys.calls, root);
  keys.values.clear();
  second.replacements.recordRestore();
  const third = await gateway(keys, second.next);
  const ids = [first, second, third].map(
    ({ replacements }) => replacements.advertisedIds('7').clusterId,
  );
  assert.equal(new Set(ids).size, 3);
});

test('clients with a later id can use a gateway that may not read the count yet', async () => {
  const keys = new Keys();
  const first = await gateway(keys);
  first.replacements.recordRestore();
  const second = await gateway(keys, first.next);
  await second.replacements.share(keys.calls, root);
  keys.needsUser = true;
  const late = await gateway(keys);
  const { clusterId } = second.replacements.advertisedIds('7');
  assert.ok(late.replacements.advertisedIds('7').mayBeReplaced);
  assert.ok(late.replacements.advertisedIds('7').formerClusterIds.includes(clusterId));
  await late.replacements.share(keys.calls, root);
  assert.equal(late.next?.replacements, 1);
});
