/**
 * Measures how long a get of another client waits while one client sends an expensive request, and
 * the longest step of the member's event loop, without the time for garbage collection.
 *
 *   node --conditions=lockstep-source test/bench/waits.ts --part PART
 *
 *   growth   the usual requests, with 10,000, 100,000 and 1,000,000 keys
 *   burden   requests that cost much time or memory, on members with a heap of 512 MiB
 */
import { parseArgs } from 'node:util';
import { cleanUp } from './processes.ts';
import { messageOf } from './waits/call.ts';
import { growth, growthRows } from './waits/growth.ts';
import { heavyRequests } from './waits/heavy-requests.ts';
import { Measure } from './waits/measure.ts';
import { printHead } from './waits/rows.ts';
import { stress } from './waits/stress.ts';

const rowNames = [...new Set([...growthRows, ...heavyRequests].map(({ name }) => name))];

const { values: options } = parseArgs({
  options: {
    part: { type: 'string', default: 'growth,burden' },
    /** The numbers of keys for `growth`. */
    keys: { type: 'string', default: '10000,100000,1000000' },
    /**
     * What the other client sends: a put also waits until the member has applied earlier writes.
     */
    others: { type: 'string', default: 'get' },
    /** The names of the rows to run. */
    only: { type: 'string', default: rowNames.join(',') },
  },
});
const parts = listed('--part', options.part, ['growth', 'burden']);
const [others] = listed('--others', options.others, ['get', 'put']);
const operation = others === 'put' ? 'put' : 'get';
const only = listed('--only', options.only, rowNames);
const chosen = <Row extends { name: string }>(rows: readonly Row[]): Row[] =>
  rows.filter(({ name }) => only.includes(name));

/** @throws Error if the text has other names than the valid ones. */
function listed(option: string, text: string, valid: readonly string[]): string[] {
  const list = text.split(',');
  const unknown = list.find((name) => !valid.includes(name));
  if (unknown === undefined) return list;
  throw new Error(`invalid ${option} "${unknown}"; valid values are ${valid.join(', ')}`);
}

process.once('exit', cleanUp);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => process.exit(1));
}
const measure = new Measure();
printHead();
if (parts.includes('growth')) {
  for (const keys of options.keys.split(',').map(Number)) {
    await attempt(`${keys} keys`, () => growth(measure, chosen(growthRows), keys, operation));
  }
}
if (parts.includes('burden')) {
  for (const row of chosen(heavyRequests))
    await attempt(row.request, () => stress(measure, row, operation));
}

/** Prints an error, so that the other rows still run. */
async function attempt(what: string, run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    console.log(`FAILED: ${what}: ${messageOf(error)}`);
    process.exitCode = 1;
  }
}
