/** The usual requests, with few and many keys. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { at, type System } from '../clusters.ts';
import { lockstep } from '../lockstep.ts';
import {
  answering,
  fill,
  keyName,
  type OneMember,
  scanUnread,
  startOne,
  value,
} from '../one-member.ts';
import { residentMebibytes } from '../processes.ts';
import { median } from '../statistics.ts';
import { call } from './call.ts';
import type { Measure, Outcome } from './measure.ts';
import { OtherClient, type OtherClientOptions } from './other-client.ts';
import { printRow } from './rows.ts';

const repetitions = 200;
/** In this time V8 frees unused memory. */
const idleMs = 10_000;
const everyKey = { prefix: 'key-' };

interface Scene {
  readonly system: System;
  readonly member: OneMember;
  readonly keys: number;
}

interface GrowthRow {
  readonly name: string;
  readonly request: string;
  /** Runs before the measurement. */
  prepare?(scene: Scene): Promise<void>;
  run(scene: Scene): Promise<Outcome>;
}

/** The rows in the order in which they run. */
export const growthRows: readonly GrowthRow[] = [
  {
    name: 'memory',
    request: 'no request',
    async run({ member }) {
      await sleep(idleMs);
      return {
        result: `${residentMebibytes([member.server.program.pid]).toFixed(0)} MiB resident`,
      };
    },
  },
  {
    name: 'put',
    request: 'put, median',
    run: ({ member, keys }) =>
      medianOf((at) => call(member.endpoint, 'kv.put', { key: keyName(at % keys), value })),
  },
  {
    name: 'get',
    request: 'get, median',
    run: ({ member, keys }) =>
      medianOf((at) => call(member.endpoint, 'kv.range', { key: keyName(at % keys) })),
  },
  {
    name: 'list',
    request: 'list a prefix of 100 keys, median',
    run: ({ member, keys }) =>
      medianOf((at) => call(member.endpoint, 'kv.range', { prefix: hundred(at % (keys / 100)) })),
  },
  {
    name: 'scan',
    request: 'list all keys in chunks',
    async run({ member, keys }) {
      await scanUnread(member.endpoint, keys);
      return {};
    },
  },
  {
    name: 'watch',
    request: 'start a watch, median',
    async run({ member: { endpoint }, keys }) {
      await using client = new Client({ endpoints: `${endpoint.host}:${endpoint.port}` });
      await client.get(keyName(0));
      return await medianOf((at) => client.watch({ prefix: hundred(at % (keys / 100)) }).ready());
    },
  },
  {
    name: 'count',
    request: 'count all keys',
    async run({ member }) {
      const response = await call(member.endpoint, 'kv.range', { ...everyKey, countOnly: true });
      return { result: `${at(response, 'count')} keys` };
    },
  },
  {
    name: 'txn',
    request: 'transaction with a put and 100 counts of all keys',
    async run({ member }) {
      const count = { range: { ...everyKey, countOnly: true } };
      const counts = Array.from({ length: 100 }, () => count);
      await call(member.endpoint, 'kv.txn', {
        success: [{ put: { key: 'counted', value } }, ...counts],
      });
      return {};
    },
  },
  {
    name: 'snapshot',
    request: 'save a backup',
    async run({ member: { endpoint } }) {
      const response = await fetch(`http://${endpoint.host}:${endpoint.port}/v1/snapshot`);
      let bytes = 0;
      for await (const chunk of response.body ?? []) bytes += chunk.length;
      return { result: `${(bytes / 1024 / 1024).toFixed(0)} MiB` };
    },
  },
  {
    name: 'compaction',
    request: 'compaction after a tenth of the keys has changed',
    prepare: ({ system, member, keys }) => fill(system, member, [0, keys / 10]),
    async run({ member }) {
      const revision = at(
        await call(member.endpoint, 'maintenance.status', {}),
        'header',
        'revision',
      );
      await call(member.endpoint, 'kv.compact', { revision, physical: true });
      return {};
    },
  },
  {
    name: 'delete-prefix',
    request: 'delete a prefix of 100 keys',
    run: ({ member, keys }) => deletion(member, keys - 100, keys),
  },
  {
    name: 'delete-tenth',
    request: 'delete a tenth of the keys',
    run: ({ member, keys }) => deletion(member, 0, keys / 10),
  },
  {
    name: 'restart',
    request: 'restart',
    run: (scene) => restart(scene, () => scene.member.server.stop()),
  },
  {
    name: 'kill',
    request: 'restart after SIGKILL',
    run: (scene) => restart(scene, () => scene.member.server.kill()),
  },
  {
    name: 'delete-all',
    request: 'delete all keys',
    run: ({ member, keys }) => deletion(member, 0, keys),
  },
];

/** Fills a new member with keys, and runs the rows. */
export async function growth(
  measure: Measure,
  rows: readonly GrowthRow[],
  keys: number,
  operation: OtherClientOptions['operation'],
): Promise<void> {
  const system = lockstep(measure.nodeArguments);
  const member = await startOne(system);
  const other = new OtherClient({ endpoints: [member.endpoint], operation });
  const scene = { system, member, keys };
  const pid = (): number => member.server.program.pid;
  try {
    await fill(system, member, [0, keys]);
    for (const row of rows) {
      await row.prepare?.(scene);
      printRow(keys, row.request, await measure.during(pid, other, () => row.run(scene)));
    }
  } finally {
    other.stop();
    await member.server.stop();
  }
}

/** Returns the prefix of 100 keys. */
function hundred(at: number): string {
  return keyName(Math.floor(at) * 100).slice(0, -2);
}

async function medianOf(run: (repetition: number) => Promise<unknown>): Promise<Outcome> {
  const took: number[] = [];
  for (let repetition = 0; repetition < repetitions; repetition++) {
    const begun = performance.now();
    await run(repetition);
    took.push(performance.now() - begun);
  }
  return { tookMs: median(took) };
}

async function deletion(member: OneMember, from: number, to: number): Promise<Outcome> {
  const range = { key: keyName(from), rangeEnd: keyName(to) };
  const response = await call(member.endpoint, 'kv.deleteRange', range);
  return { result: `${at(response, 'deleted')} deleted` };
}

/** Returns the time from the start of the new process until it accepts a put. */
async function restart({ system, member }: Scene, end: () => Promise<unknown>): Promise<Outcome> {
  await end();
  const begun = performance.now();
  member.server.start();
  await answering(system, member);
  return { tookMs: performance.now() - begun };
}
