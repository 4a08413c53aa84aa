import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  isUnaryMethodName,
  type MethodName,
  methodNames,
} from '@lockstep/client/internal/protocol';
import { AuthRig } from '../support/auth-rig.ts';
import { sampleCalls } from '../support/fuzz/calls.ts';

const protocol = readFileSync(
  new URL('../../../docs/reference/protocol.md', import.meta.url),
  'utf8',
);

/** Returns the last cell of the method's row in the table of methods. */
function documentedFields(method: MethodName): readonly string[] {
  const row = protocol.split('\n').find((line) => line.startsWith(`| \`${method}\` |`));
  return ['header', ...(row?.split('|')[3]?.match(/\w+/g) ?? [])];
}

test('a result has only the fields of the protocol, whatever else the store replies', async (t) => {
  const rig = new AuthRig().user('ada').enforce();
  const { store, api, service } = rig;
  const run = store.run.bind(store);
  // A member that runs alone refuses the samples that name other members.
  const instead = { members: [], stamp: store.stamp() };
  t.mock.method(store, 'run', async (...call: Parameters<typeof run>) => ({
    ...(await run(...call).catch(() => instead)),
    inner: 'of the store',
  }));
  const caller = await service.authentication.identify({ commonName: 'root' });
  const login = { method: 'auth.login', params: { token: tokenOf(rig) } } as const;
  // The protocol names only some fields of the status, which is no reply of `run`.
  const methods = methodNames
    .filter(isUnaryMethodName)
    .filter((one) => one !== 'maintenance.status');
  const unanswered = new Set<MethodName>(methods);
  for (const call of [login, ...sampleCalls]) {
    const method = methods.find((one) => one === call.method);
    if (method === undefined) continue;
    const result = await api.call(method, call.params, { caller }).catch(() => undefined);
    if (result === undefined) continue;
    unanswered.delete(method);
    const others = Object.keys(result).filter((name) => !documentedFields(method).includes(name));
    assert.deepEqual(others, [], method);
  }
  assert.deepEqual([...unanswered], []);
});

function tokenOf({ credentials, store, now }: AuthRig): string {
  const claims = { user: 'ada', revision: store.auth().revision, expiresAtMs: now + 1_000 };
  return credentials.tokens.issue(claims, 's');
}
