import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { DecodeError, Reader, Writer } from '../../src/core/base/codec.ts';
import { ClusterVersionError, thisBuild } from '../../src/core/cluster/cluster-version.ts';
import { type Command, commands } from '../../src/core/commands/command.ts';
import { decodeCommand, encodeCommand } from '../../src/core/commands/command-codec.ts';
import { readReply, writeReply } from '../../src/core/commands/reply-codec.ts';
import { Machine } from '../../src/core/state-machine.ts';
import { MachineRestorer } from '../../src/core/state-restorer.ts';
import { decodeFrame, encodeFrame } from '../../src/member/peers/frame.ts';
import {
  byteMutations,
  fuzz,
  fuzzRuns,
  largestArrayAllocated,
  mutatedBytes,
} from '../support/fuzz/fuzz.ts';
import { envelopes, frames, replies } from '../support/fuzz/values.ts';

const { highest } = thisBuild.versions;

interface Codec<Value> {
  readonly name: string;
  readonly values: fc.Arbitrary<Value>;
  encode(value: Value): Uint8Array;
  decode(bytes: Uint8Array): Value;
}

function codec<Value>(made: Codec<Value>): Codec<unknown> {
  // Each codec encodes only values that it has decoded itself.
  return made as Codec<unknown>;
}

const codecs = [
  codec({
    name: 'a command',
    values: envelopes,
    encode: ({ origin, command, once, authInfo, proposedAt, checkedRevision }) =>
      encodeCommand(origin, command, once, highest, authInfo, proposedAt, checkedRevision),
    decode: decodeCommand,
  }),
  codec({
    name: 'a stored reply',
    values: replies,
    encode: (reply) => {
      const writer = new Writer();
      writeReply(writer, reply, highest);
      return writer.finish();
    },
    decode: (bytes) => readReply(new Reader(bytes), highest),
  }),
  codec({
    name: 'a frame between members',
    values: frames,
    encode: encodeFrame,
    decode: decodeFrame,
  }),
];

test('the generator of commands has every kind of command', async () => {
  const samples = await fc.sample(envelopes, { seed: 1, numRuns: 1_000 });
  const generated = samples.map(({ command }) => command.type);
  assert.deepEqual([...new Set(generated)].toSorted(), Object.keys(commands).toSorted());
});

const noise = fc.uint8Array({ maxLength: 200 });
const changes = fc.array(byteMutations, { minLength: 1, maxLength: 4 });

for (const { name, values, encode, decode } of codecs) {
  describe(`${name} as bytes`, () => {
    test('round trips', () =>
      fuzz(600, values, (value) => assert.deepEqual(decode(encode(value)), value)));

    /** Returns true if the bytes can be decoded, and asserts that the value round-trips. */
    const holds = (bytes: Uint8Array): boolean => {
      let value: unknown;
      const asked = largestArrayAllocated(() => {
        try {
          value = decode(bytes);
        } catch (error) {
          assert.ok(error instanceof DecodeError, `${error}`);
        }
      });
      assert.ok(asked <= bytes.length, `${asked} bytes were allocated for ${bytes.length}`);
      if (value === undefined) return false;
      assert.deepEqual(decode(encode(value)), value);
      return true;
    };

    test('with random mutations is refused with a DecodeError, or decodes to a valid value', async () => {
      const seen = { refused: 0, taken: 0 };
      await fuzz(1500, fc.tuple(values, changes), ([value, mutations]) => {
        if (holds(mutatedBytes(encode(value), mutations))) seen.taken++;
        else seen.refused++;
      });
      const runs = fuzzRuns(1500);
      assert.ok(seen.refused > runs / 10 && seen.taken > runs / 20, JSON.stringify(seen));
    });

    test('that consists of random bytes fails with a DecodeError or decodes to a valid value', () =>
      fuzz(1500, noise, (bytes) => void holds(bytes)));

    test('with a random end is refused with a DecodeError, or decodes to a valid value', () =>
      fuzz(1000, fc.tuple(values, fc.nat(), noise), ([value, at, rest]) => {
        const whole = encode(value);
        holds(Uint8Array.from([...whole.subarray(0, at % (whole.length + 1)), ...rest]));
      }));
  });
}

test('the deepest nesting that fits in a frame is refused with a DecodeError', () => {
  const deep = 1_000_000;
  // A command: the version, tag and origin of a transaction, whose first operation is again a
  // transaction, and so on.
  const transactions = new Uint8Array(4 + 3 * deep).map((_, at) =>
    at < 4 ? ([1, 4, 0, 0][at] ?? 0) : ([0, 1, 3][(at - 4) % 3] ?? 0),
  );
  assert.throws(() => decodeCommand(transactions), DecodeError);
  // A reply: its tag, then for each nested transaction `succeeded`, one result, the type of a
  // transaction, and a revision.
  const answers = new Uint8Array(1 + 4 * deep).map((_, at) =>
    at < 1 ? 3 : ([1, 1, 3, 9][(at - 1) % 4] ?? 0),
  );
  assert.throws(() => readReply(new Reader(answers), 2), DecodeError);
});

test('a list or text whose length exceeds the remaining bytes is refused before it is read', () => {
  const huge = Number.MAX_SAFE_INTEGER;
  const count = (tag: readonly number[]) =>
    new Writer()
      .u8(tag[0] ?? 0)
      .u8(tag[1] ?? 0)
      .number(0)
      .number(0)
      .number(huge)
      .finish();
  const renewals = count([1, 8]);
  assert.throws(() => decodeCommand(renewals), /a list is longer than the record/);
  const revoked = count([1, 7]);
  assert.throws(() => decodeCommand(revoked), /a list is longer than the record/);
  const long = new Writer(200_000).text('x'.repeat(100_000)).finish();
  assert.throws(
    () => new Reader(long).text(),
    /a string of 100000 characters exceeds the limit of/,
  );
  const wide = new Writer().number(1).number(0x1_0000).finish();
  assert.throws(() => new Reader(wide).text(), /invalid character/);
});

describe('a state machine', () => {
  /** Replaces the lease id 77, which generated commands use, with an invalid id. */
  const wrongIds = (command: Command): Command =>
    JSON.parse(JSON.stringify(command).replaceAll('"77"', '"none"'));
  const payload = fc
    .tuple(envelopes, fc.boolean(), fc.oneof(fc.constant([]), changes))
    .map(([{ origin, command, once, authInfo, proposedAt }, wrong, mutations]) =>
      mutatedBytes(
        encodeCommand(
          origin,
          wrong ? wrongIds(command) : command,
          once,
          highest,
          authInfo,
          proposedAt,
        ),
        mutations,
      ),
    );

  /**
   * Applies all payloads that can be decoded. A member would refuse the others when it receives
   * them.
   */
  function machineAfter(payloads: readonly Uint8Array[]): { machine: Machine; applied: number } {
    const machine = new Machine();
    machine.raiseClusterVersion(highest);
    machine.apply(encodeCommand({ incarnation: 1, sequence: 1 }, { type: 'registerClient' }), 1);
    let applied = 0;
    for (const [at, bytes] of payloads.entries()) {
      try {
        const { command } = decodeCommand(bytes, machine.clusterVersion);
        // A member stops when the cluster version becomes too high for its build.
        if (command.type === 'raiseClusterVersion' && command.version > highest) continue;
      } catch {
        continue;
      }
      machine.apply(bytes, at + 2);
      applied++;
    }
    return { machine, applied };
  }

  const histories = fc.array(payload, { minLength: 5, maxLength: 60, size: 'max' });

  test('applies every decodable command without throwing, and a snapshot of it restores the same state', async () => {
    let applied = 0;
    await fuzz(300, histories, (payloads) => {
      const { machine, applied: count } = machineAfter(payloads);
      applied += count;
      const restorer = new MachineRestorer();
      for (const chunk of machine.image().chunks()) restorer.push(chunk);
      assert.equal(restorer.finish().hash(), machine.hash());
    });
    assert.ok(applied > fuzzRuns(300) * 5, `${applied} commands could be decoded`);
  });

  test('snapshot with random mutations is refused, or restores a valid state machine', () =>
    fuzz(
      400,
      fc.tuple(histories, fc.nat(), changes, fc.boolean()),
      ([payloads, which, mutations, twice]) => {
        const image = machineAfter(payloads).machine.image();
        const chunks = Array.from(image.chunks(), (chunk): Uint8Array => chunk.slice());
        const at = which % chunks.length;
        const changed = mutatedBytes(chunks[at] ?? new Uint8Array(0), mutations);
        chunks.splice(at, twice ? 0 : 1, changed);
        const asked = largestArrayAllocated(() => {
          let machine: Machine;
          try {
            const restorer = new MachineRestorer();
            for (const chunk of chunks) restorer.push(chunk);
            machine = restorer.finish();
          } catch (error) {
            const refused = error instanceof DecodeError || error instanceof ClusterVersionError;
            assert.ok(refused, `${error instanceof Error && error.stack}`);
            return;
          }
          machine.hash();
        });
        assert.ok(asked < 1024 * 1024, `${asked} bytes were allocated`);
      },
    ));
});
