/**
 * Measures the archive with a month of changes: `npm run bench:archive -- [KEYS] [VALUE_BYTES]`.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { ByteString } from '@lockstep/client/protocol';
import { finish } from '../../server/src/core/base/pausable-work.ts';
import { archiveSince } from '../../server/src/core/cluster/cluster-version.ts';
import type { Command } from '../../server/src/core/commands/command.ts';
import { encodeCommand } from '../../server/src/core/commands/command-codec.ts';
import { putMessage } from '../../server/src/core/messages/requests.ts';
import { readAsOf, readChanges } from '../../server/src/core/mvcc/history-reads.ts';
import { Machine } from '../../server/src/core/state-machine.ts';

const [keys = 10_000, valueBytes = 32] = process.argv.slice(2).map(Number);
const [days, changesPerDay, daySeconds] = [30, 10, 86_400];
const mebibyte = 1024 * 1024;
const none = '' as ByteString;

setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

const machine = new Machine();
machine.raiseClusterVersion(archiveSince);
const start = Math.floor(Date.now() / 1000) - days * daySeconds;
const authInfo = { user: 'operator', authRevision: 0 };
let [index, time] = [0, start];

function apply(command: Command): void {
  const origin = { incarnation: 1, sequence: ++index };
  machine.apply(encodeCommand(origin, command, undefined, archiveSince, authInfo, time), index);
}

function heapBytes(): number {
  collect();
  return process.memoryUsage().heapUsed;
}

function cpuMs(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

const keyOf = (at: number): string => `config/service-${at % 100}/setting-${at}`;

function changeAll(round: number): void {
  for (let at = 0; at < keys; at++) {
    const value = `${round}-${at}-`.padEnd(valueBytes, 'x');
    apply({ type: 'put', ...putMessage.of({ key: keyOf(at), value }) });
  }
}

function archiveAll(): void {
  const { revision } = machine.store;
  while (machine.store.compactRevision < revision) {
    apply({ type: 'archive', revision, stepsMax: 2_000, bytesMax: 512 * mebibyte });
  }
}

changeAll(0);
const before = heapBytes();
let archiveMs = 0;
for (let round = 1; round <= days * changesPerDay; round++) {
  time += daySeconds / changesPerDay;
  changeAll(round);
  archiveMs += cpuMs(archiveAll);
  machine.store.sweep(Infinity);
}
const versions = keys * days * changesPerDay;
const grown = heapBytes() - before;

const range = (key: string, rangeEnd = '') =>
  ({ key, rangeEnd }) as Record<'key' | 'rangeEnd', ByteString>;
const history = (of: ReturnType<typeof range>): void => {
  const request = { revision: 0, after: none, limit: 20, bytesMax: mebibyte, keysOnly: false };
  finish(readChanges(machine, { ...of, ...request }, machine.pace()));
};
const known = (daysAgo: number): string => {
  const moment = {
    revision: 0,
    time: time - daysAgo * daySeconds,
    after: none,
    bytesMax: Infinity,
  };
  let found = 0;
  const ms = cpuMs(() => {
    found = finish(readAsOf(machine, { ...range('c', 'd'), ...moment }, machine.pace())).kvs.length;
  });
  return `${found} keys of ${daysAgo} days ago: ${ms.toFixed(0)} ms`;
};

console.log(`${versions} versions of ${keys} keys, values of ${valueBytes} bytes, with an author`);
console.log(
  `heap: ${(grown / mebibyte).toFixed(0)} MiB, ${(grown / versions).toFixed(0)} bytes for each version`,
);
console.log(`estimate for the quota: ${(machine.archive.bytes / mebibyte).toFixed(0)} MiB`);
console.log(
  `archiving: ${((1000 * archiveMs) / versions).toFixed(1)} µs of CPU time for each version`,
);
console.log(`last 20 changes of one key: ${cpuMs(() => history(range(keyOf(0)))).toFixed(1)} ms`);
console.log(`last 20 changes of all keys: ${cpuMs(() => history(range('c', 'd'))).toFixed(0)} ms`);
console.log(known(1));
console.log(known(days));
