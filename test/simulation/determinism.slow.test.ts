import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { sourceFlags } from '../support/processes/source-flags.ts';
import { adaptiveFaultOf, type Fault, planOf } from './plan.ts';
import { simulate } from './simulate.ts';

function traceOf(seed: number, without: readonly Fault[] = []): string {
  const lines: string[] = [];
  simulate(planOf(seed, { without }), { trace: (line) => lines.push(line) });
  return lines.join('\n');
}

const first = traceOf(7);

test('equal seeds give equal traces', () => {
  assert.ok(first.length > 10_000, 'the trace is too short');
  assert.equal(traceOf(7), first);
});

for (const fault of ['old term', 'late frames'] as const) {
  test(`a seed with the fault "${fault}" gives the same trace twice, and a different one without the fault`, () => {
    let seed = 1;
    // Skip seeds with a single voter (every fifth), on which these faults have hardly any effect.
    while (adaptiveFaultOf(seed) !== fault || seed % 5 === 4) seed++;
    const trace = traceOf(seed);
    assert.equal(traceOf(seed), trace);
    assert.notEqual(traceOf(seed, [fault]), trace);
  });
}

test('different seeds give different traces', () => {
  assert.notEqual(traceOf(8), first);
});

test('the trace does not depend on the process, the time zone or the locale', async () => {
  // A time zone with a 45-minute offset, and a locale with unusual case rules for the letter I.
  const env = { ...process.env, TZ: 'Pacific/Chatham', LANG: 'tr_TR.UTF-8', LC_ALL: 'tr_TR.UTF-8' };
  const elsewhere = `const { timeZone, locale } = Intl.DateTimeFormat().resolvedOptions();
    if (timeZone !== 'Pacific/Chatham' || !locale.startsWith('tr')) throw new Error(timeZone + locale);`;
  const check = `data:text/javascript,${encodeURIComponent(elsewhere)}`;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [
      ...sourceFlags,
      ...['--import', check],
      fileURLToPath(new URL('run.ts', import.meta.url)),
      ...['--seed', '7'],
    ],
    { cwd: tmpdir(), env, maxBuffer: 64 * 1024 * 1024 },
  );
  const lines = stdout.trimEnd().split('\n');
  assert.match(lines.pop() ?? '', /^seed 7: \d+ writes acknowledged, .*all checks hold$/);
  assert.equal(lines.join('\n'), first);
});
