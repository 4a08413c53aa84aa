import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCommand } from './commands/command-codec.ts';
import { deleteRangeMessage, putMessage, rangeMessage } from './messages/requests.ts';
import { Machine } from './state-machine.ts';

const everyKey = { key: '\0', rangeEnd: '\0' };
const put = (key, value = 'value') => ({ type: 'put', request: putMessage.of({ key, value }) });
const list = (options) => ({ type: 'range', request: rangeMessage.of(everyKey, options) });
const txn = (success) => ({ type: 'txn', compares: [], success, failure: [] });

class Rig {
  machine = new Machine();
  #index = 1;

  constructor() {
    this.machine.raiseClusterVersion(7);
  }

  payloadOf(command, once?) {
    const origin = { incarnation: 1, sequence: ++this.#index };
    return encodeCommand(origin, command, once, 7, undefined, 1_000);
  }

  run(command, once?) {
    return this.machine.apply(this.payloadOf(command, once), this.#index).reply;
  }

  fill(count, value?, prefix = 'key/') {
    for (let from = 0; from < count; from += 1_000) {
      const length = Math.min(1_000, count - from);
      this.run(txn(Array.from({ length }, (_, at) => put(`${prefix}${from + at}`, value))));
    }
    return this;
  }

  deleteAll() {
    this.run({ type: 'deleteRange', ...deleteRangeMessage.of(everyKey) });
  }
}

test("a keys-only range in a write transaction returns the store's own pairs", () => {
  const rig = new Rig().fill(3);
  const [, { reply }] = rig.run(txn([put('z'), list({ keysOnly: true })])).results;
  assert.equal(reply.kvs[0], rig.machine.store.get('key/0'));
  assert.equal(reply.hidesValues, true);
});

test('a recorded reply has no hidden values, and they do not count toward its size', () => {
  const rig = new Rig().fill(3, 'v'.repeat(10_000));
  const { clientId } = rig.run({ type: 'registerClient' });
  const command = txn([put('z'), { type: 'txn', request: txn([list({ keysOnly: true })]) }]);
  rig.run(command, { clientId, sequence: 1, ackedBelow: 0 });
  const repeated = rig.run(command, { clientId, sequence: 1, ackedBelow: 0 });
  const { kvs } = repeated.results[1].reply.results[0].reply;
  assert.deepEqual(
    kvs.map(({ key, value }) => `${key}=${value}`),
    ['key/0=', 'key/1=', 'key/2=', 'z='],
  );
});

test('ranges beyond the memory for results are omitted, and the state is the same', () => {
  const [small, large] = [new Rig().fill(10_000), new Rig().fill(10_000)];
  large.machine.resultBytesMax = () => Infinity;
  const [few, all] = [small, large].map((rig) => {
    const { clientId } = rig.run({ type: 'registerClient' });
    const command = txn([...Array(12).fill(list()), list({ countOnly: true }), put('z')]);
    const { results } = rig.run(command, { clientId, sequence: 1, ackedBelow: 0 });
    return results
      .slice(0, -1)
      .map(({ reply }) => [reply.kvs.length, reply.count, reply.isOmitted]);
  });
  const [whole, counted] = [
    [10_000, 10_000, undefined],
    [0, 10_000, undefined],
  ];
  assert.deepEqual(all, [...Array(12).fill(whole), counted]);
  assert.deepEqual(few, [...Array(9).fill(whole), ...Array(3).fill([0, 10_000, true]), counted]);
  assert.equal(small.machine.hash(), large.machine.hash());
});
