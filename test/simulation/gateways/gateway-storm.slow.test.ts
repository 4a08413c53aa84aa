import assert from 'node:assert/strict';
import { test } from 'node:test';
import { counterStartOf, countFrom } from '../../support/old-counters.ts';
import { seedsToRun } from '../../support/seeds.ts';
import { stormGateways } from './gateway-storm.ts';

for (const seed of seedsToRun([33, 54, 73])) {
  test(`clients of gateways are served well while etcd misbehaves: seed ${seed}`, async () => {
    using _ = countFrom(counterStartOf(seed));
    const { writes = 0 } = await stormGateways(seed).catch((error: Error) => {
      const command = `npm run sim -- --world gateway --seeds 1 --from ${seed}`;
      throw new Error(`replay with: ${command}`, { cause: error });
    });
    assert.ok(writes > 0);
  });
}

test('the same seed gives the same run', async () => {
  const traceOf = async (): Promise<string> => {
    const lines: string[] = [];
    const trace = (line: string) => lines.push(line);
    await stormGateways(14, { trace, kinds: ['member restarted'] });
    // The locks choose the ends of their keys at random.
    return lines.join('\n').replace(/mutex-[\w-]{21}/g, 'mutex');
  };
  const first = await traceOf();
  assert.ok(first.length > 10_000, 'the trace is too short');
  assert.equal(await traceOf(), first);
});
