import assert from 'node:assert/strict';
import test from 'node:test';
import { formatRatios } from './markdown.ts';
import type { DriverName, MeasuredSystem, Row, Run, Scenario, SystemName } from './model.ts';
import { formatPairs } from './pairs.ts';
import { formatTable, summarize } from './table.ts';

const scenario: Scenario = {
  operation: 'put',
  members: 1,
  connections: 10,
  perConnection: 10,
  valueBytes: 256,
  tls: false,
  rate: 0,
};

function run(operationsPerSecond: number, isVoid = false, isNoisy = false): Run {
  return {
    operationsPerSecond,
    p50Ms: 1,
    p99Ms: 2,
    p999Ms: 3,
    serverMicrosPerOperation: 3,
    firstSecondOperations: operationsPerSecond / 10,
    firstMs: 5,
    first100Ms: 4,
    serverCores: 1,
    driverCores: 0.5,
    otherCores: 0,
    serverMebibytes: 64,
    isVoid,
    isNoisy,
  };
}

function row(system: MeasuredSystem, runs: Run[], driver: DriverName = 'frames'): Row {
  return { scenario, system, load: { driver, putsUnderWay: 0 }, runs, failures: [] };
}

test('the ratio compares medians with the best row of etcd', () => {
  const rows = [
    row('etcd', [run(90), run(100), run(500)]),
    row('lockstep', [run(400), run(300), run(1)]),
    row('etcd', [run(150)], 'grpc'),
  ];
  assert.equal(summarize(rows)[1]?.ratio, 2);
});

test('paired runs are compared round by round, unless one has failed', () => {
  const current = row('lockstep', [run(200), run(400), run(500)]);
  const released = row('released', [run(100), run(800), run(250)]);
  assert.match(
    formatPairs([current, released]),
    /client CPU µs per operation \| 2000 \| 1250 \| 0.50 \| 0.50 2.00 0.50 /,
  );
  assert.equal(formatPairs([current, { ...released, failures: ['no leader'] }]), '');
});

test('a watch row is divided by the row of etcd with as many puts under way', () => {
  const watching = (system: SystemName, putsUnderWay: number, speed: number): Row => ({
    ...row(system, [run(speed)]),
    load: { driver: 'frames', putsUnderWay },
  });
  const rows = [
    ...[watching('etcd', 1, 100), watching('lockstep', 1, 200)],
    ...[watching('etcd', 10, 400), watching('lockstep', 10, 1_200)],
  ];
  assert.deepEqual(
    summarize(rows).map(({ ratio }) => ratio),
    [undefined, 2, undefined, 3],
  );
});

test('a void run is used in the ratio for etcd but not for Lockstep', () => {
  const rows = [
    row('etcd', [run(100)]),
    row('etcd', [run(200, true)], 'grpc'),
    row('lockstep', [run(900, true), run(400)]),
  ];
  const [, , lockstep] = summarize(rows);
  assert.equal(lockstep?.ratio, 2);
  assert.equal(lockstep?.voidRuns, 1);
});

test('the table shows no ratio when all runs of one system are void', () => {
  const rows = [row('etcd', [run(100, true)]), row('lockstep', [run(900)])];
  const summaries = summarize(rows);
  assert.equal(summaries[1]?.ratio, undefined);
  assert.match(formatTable(summaries), /0 \+ 1 VOID/);
  assert.equal(
    summarize([row('etcd', [run(1)]), row('lockstep', [run(9, true)])])[1]?.ratio,
    undefined,
  );
});

test('a noisy run is included in the median and marked in the table', () => {
  const rows = [row('etcd', [run(100), run(100, false, true)])];
  assert.match(formatTable(summarize(rows)), /2 \(1 NOISY\)/);
});

test('a gateway is compared with etcd', () => {
  const rows = [row('etcd', [run(100)]), row('gateway', [run(70)], 'numbered')];
  assert.equal(summarize(rows)[1]?.ratio, 0.7);
});

test('at a given rate, the ratio compares the median latencies', () => {
  const paced = { ...scenario, rate: 20 };
  const rows = [row('etcd', [run(20)]), row('lockstep', [{ ...run(20), p50Ms: 4 }])];
  assert.equal(summarize(rows.map((each) => ({ ...each, scenario: paced })))[1]?.ratio, 0.25);
});

test('the table of ratios shows steady state, the first second and memory side by side for each version', () => {
  const rows = [
    row('etcd', [run(100)]),
    row('lockstep', [{ ...run(200), firstSecondOperations: 8, serverMebibytes: 70 }]),
    { ...row('lockstep', [run(150)]), system: 'released' as const },
    row('gateway', [run(40)], 'numbered'),
  ];
  assert.deepEqual(formatRatios(summarize(rows)).split('\n'), [
    '|  | steady state | steady state, released | first second | first second, released | MiB, etcd | MiB | MiB, released |',
    '| --- | --- | --- | --- | --- | --- | --- | --- |',
    '| put 100 clients, 1 member | 2.00 | 1.50 | 0.80 | 1.50 | 64 | 70 | 64 |',
    '| put 100 clients, through a gateway, exactly once, 1 member | 0.40 |  |  |  |  | 64 |  |',
  ]);
});
