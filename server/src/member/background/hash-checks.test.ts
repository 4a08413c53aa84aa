import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { Machine } from '../../core/state-machine.ts';
import { HashChecks, type HashResult } from './hash-checks.ts';

function rig() {
  const machine = new Machine();
  const proposed: Command[] = [];
  const checks = new HashChecks({ memberId: '7', everyTicks: 10 }, (command) =>
    proposed.push(command),
  );
  let index = 0;
  const put = (value: string): void => {
    index++;
    const command = {
      type: 'put',
      key: 'k',
      value,
      lease: '0',
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    };
    machine.apply(encodeCommand({ incarnation: 1, sequence: index }, command as never), index);
  };
  return { machine, proposed, checks, put };
}

test('only the leader proposes hash checks, one per interval', () => {
  const { checks, proposed } = rig();
  for (let tick = 0; tick < 20; tick++) checks.tick(false);
  assert.deepEqual(proposed, []);
  for (let tick = 0; tick < 20; tick++) checks.tick(true);
  assert.deepEqual(proposed, [{ type: 'hashCheck' }, { type: 'hashCheck' }]);
});

test('a hash check covers the state at its entry when writes follow', () => {
  const { machine, checks, proposed, put } = rig();
  put('1');
  const hash = machine.hash();
  checks.begin(5, machine);
  checks.step();
  put('2');
  while (checks.step()) put('3');
  assert.deepEqual(proposed, [{ type: 'hashReport', memberId: '7', check: 5, hash }]);
  assert.notEqual(machine.hash(), hash);
});

test('a requested hash is not reported, and is undefined when a snapshot replaces the state', () => {
  const { machine, checks, proposed, put } = rig();
  put('1');
  const taken: (HashResult | undefined)[] = [];
  checks.hash(3, machine, (hash) => taken.push(hash));
  while (checks.step());
  checks.hash(3, machine, (hash) => taken.push(hash));
  checks.stop();
  assert.deepEqual(taken, [
    { hash: machine.hash(), appliedIndex: 3, compactRevision: 0 },
    undefined,
  ]);
  assert.deepEqual(proposed, []);
  assert.equal(machine.store.views.size, 0, 'the views are released');
});
