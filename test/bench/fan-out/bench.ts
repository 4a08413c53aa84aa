/** Measures how long one change takes to reach many WebSocket watchers of a single member. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { markdownTable } from '../markdown.ts';
import type { Options } from '../options.ts';
import { activityOf, adopt, residentMebibytes } from '../processes.ts';
import { median, percentile } from '../statistics.ts';
import { prefix, type Server, type Target, targetsOf } from './targets.ts';
import { Watchers } from './watchers.ts';

interface Change {
  readonly name: string;
  /** The keys of each transaction. */
  readonly transactions: readonly (readonly string[])[];
  readonly valueBytes: number;
  readonly repetitions: number;
}

const keys = Array.from({ length: 200 }, (_, index) => `${prefix}${index}`);
const oneKey = [keys.slice(0, 1)];
const changes: readonly Change[] = [
  { name: '256 bytes', transactions: oneKey, valueBytes: 256, repetitions: 15 },
  { name: '16 KiB', transactions: oneKey, valueBytes: 16_384, repetitions: 3 },
  {
    name: '200 keys',
    transactions: [keys.slice(0, 100), keys.slice(100)],
    valueBytes: 16,
    repetitions: 3,
  },
];
const connectionCounts = [1_000, 10_000];
const pauseMs = 200;
const idleMs = 4_000;

const figures = ['ms', 'cpuMs', 'bystanderMs', 'mebibytes'] as const;
const header = ['ms until the last watcher', 'CPU ms', "another client's p99 ms", 'MiB'];
type Figures = Partial<Record<(typeof figures)[number], number>>;

export async function benchFanOut(options: Options): Promise<string> {
  const targets = await targetsOf(options);
  const rows = new Map<string, Figures[]>();
  for (let run = 0; run < options.runs; run++) {
    for (const count of options.clients ?? connectionCounts) {
      for (const target of run % 2 === 0 ? targets : targets.toReversed()) {
        for (const [change, result] of await measure(target, count)) {
          const row = [count, change, target.name].join();
          console.error(`${row}: ${JSON.stringify(result)}`);
          rows.set(row, [...(rows.get(row) ?? []), result]);
        }
      }
    }
  }
  const lines = [...rows].map(([row, runs]) => [
    ...row.split(','),
    ...figures.map((figure) => {
      if (runs.some((run) => run.cpuMs === undefined)) return 'failed';
      const values = runs.flatMap((run) => run[figure] ?? []);
      return values.length === 0 ? '' : median(values).toFixed(0);
    }),
  ]);
  const rank = (line: string[]): number =>
    lines.findIndex(([count, change]) => count === line[0] && change === line[1]);
  const sorted = lines.toSorted((left, right) => rank(left) - rank(right));
  const table = markdownTable(['connections', 'change', 'system', ...header], sorted);
  return `one change for many watchers of one member\n${table}`;
}

async function measure(target: Target, count: number): Promise<Map<string, Figures>> {
  const server = await target.start();
  const watchers = new Watchers();
  try {
    await watchers.connect(server.endpoint, target, count);
    await sleep(1_000);
    const results = new Map([['an idle second', await measureIdle(server)]]);
    for (const change of changes) {
      try {
        results.set(change.name, await measureChange(change, target, server, watchers));
      } catch (error) {
        // etcd may time out, which is a result too. Its late events would distort the next change.
        if (target.name !== 'etcd') throw error;
        console.error(`etcd: ${String(error)}`);
        results.set(change.name, {});
        break;
      }
    }
    return results;
  } finally {
    watchers.close();
    await server.stop();
  }
}

async function measureIdle({ pids }: Server): Promise<Figures> {
  const before = activityOf(pids).cpuMs;
  await sleep(idleMs);
  const cpuMs = ((activityOf(pids).cpuMs - before) * 1_000) / idleMs;
  return { cpuMs, mebibytes: residentMebibytes(pids) };
}

async function measureChange(
  { transactions, valueBytes, repetitions }: Change,
  target: Target,
  { endpoint, pids, put }: Server,
  watchers: Watchers,
): Promise<Figures> {
  const bystander = fork(new URL('./bystander.ts', import.meta.url));
  adopt(bystander);
  bystander.send({ endpoint, ...target.bystander });
  const failure = once(bystander, 'exit').then(() => {
    throw new Error("another client's request failed");
  });
  const nextMessage = (): Promise<unknown[]> => Promise.race([once(bystander, 'message'), failure]);
  await nextMessage();
  const deliveries: { from: number; to: number; cpuMs: number }[] = [];
  let mebibytes = 0;
  for (let repetition = 0; repetition < repetitions; repetition++) {
    await sleep(pauseMs);
    const [{ cpuMs }, from] = [activityOf(pids), Date.now()];
    const write = async (): Promise<void> => {
      for (const written of transactions) await put(written, 'x'.repeat(valueBytes));
    };
    await Promise.all([watchers.received(transactions.length), write()]);
    deliveries.push({ from, to: Date.now(), cpuMs: activityOf(pids).cpuMs - cpuMs });
    mebibytes = Math.max(mebibytes, residentMebibytes(pids));
  }
  if (bystander.connected) bystander.send('stop');
  const [latencies] = (await nextMessage()) as [[number, number][]];
  bystander.kill();
  const meanwhile = latencies
    .filter(([sentAt, ms]) =>
      deliveries.some(({ from, to }) => sentAt <= to && sentAt + ms >= from),
    )
    .map(([, ms]) => ms);
  return {
    ms: median(deliveries.map(({ from, to }) => to - from)),
    cpuMs: median(deliveries.map(({ cpuMs }) => cpuMs)),
    bystanderMs: percentile(Float64Array.from(meanwhile).sort(), 0.99),
    mebibytes,
  };
}
