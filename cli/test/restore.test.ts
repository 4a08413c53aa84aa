import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { lockstep } from '../../test/support/command.ts';
import { savedState, segmentBytes } from '../../test/support/members/saved-state.ts';

test('snapshot restore accepts the same flags and variables as serve', async (t) => {
  const { directory, file } = await savedState(t);
  const list = 'a=https://10.0.0.1:2380,b=https://10.0.0.2:2380';
  const flags = { name: ['--name', 'b'], list: ['--initial-cluster', list] };
  const cases: readonly (readonly [readonly string[], Readonly<Record<string, string>>])[] = [
    [[...flags.name, ...flags.list], {}],
    [flags.list, { LOCKSTEP_NAME: 'b' }],
    [flags.name, { LOCKSTEP_INITIAL_CLUSTER: list }],
    [[], { LOCKSTEP_NAME: 'b', LOCKSTEP_INITIAL_CLUSTER: list }],
    [[], { ETCD_NAME: 'b', ETCD_INITIAL_CLUSTER: list }],
    [flags.list, { LOCKSTEP_NAME: 'b', LOCKSTEP_PEER_ADVERTISE: 'https://10.0.0.2:2380' }],
  ];
  const made = new Set<string>();
  for (const [at, [words, variables]] of cases.entries()) {
    const env = { ...variables, LOCKSTEP_WAL_SEGMENT_BYTES: `${segmentBytes}` };
    const target = ['--data-dir', join(directory, `${at}`), '--output', 'json'];
    const { exitCode, stdout, stderr } = await lockstep(
      ['snapshot', 'restore', file, ...target, ...words],
      { env },
    );
    assert.deepEqual([exitCode, stderr], [0, ''], JSON.stringify([words, variables]));
    const { name, memberId, clusterId } = JSON.parse(`${stdout}`);
    made.add([name, memberId, clusterId].join());
  }
  assert.equal(made.size, 1, 'the same member of the same cluster');
  const other = ['--data-dir', join(directory, 'x'), '--peer-advertise', '10.0.0.9:2380'];
  const refused = await lockstep([
    'snapshot',
    'restore',
    file,
    ...other,
    ...flags.name,
    ...flags.list,
  ]);
  assert.match(
    refused.stderr,
    /its peer address is 10\.0\.0\.9:2380; make them match, for example with --peer-advertise 10\.0\.0\.2:2380$/m,
  );
});
