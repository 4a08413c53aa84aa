import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as client from '@lockstep/client';
import * as locks from '@lockstep/locks';
import { releasedCommand } from '../../released/build.ts';
import { noHistory } from '../../released/history.ts';
import { latestRelease } from '../../released/releases.ts';
import { type Libraries, releasedVersion } from '../../released/version.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

const kinds = ['new', 'released', 'etcdctl'];

export function testOneLockDuringUpgrade(): void {
  test(`new clients, those of ${latestRelease} and etcdctl get one lock in order while the members are upgraded`, {
    skip: noEtcd || noHistory,
  }, async (t) => {
    const released = await releasedVersion();
    const cluster = await startCluster(t, 3, [], await releasedCommand());
    const file = join(temporaryDirectory(), 'holders');
    writeFileSync(file, '');
    const lines = () => readFileSync(file, 'utf8').split('\n').slice(0, -1);
    let isOver = false;
    t.after(() => {
      isOver = true;
    });

    const inNode = async (
      kind: string,
      libraries: Pick<Libraries, 'client' | 'locks'>,
      endpoints: string[],
    ) => {
      await using own = new libraries.client.Client({ endpoints, callTimeoutMs: 30_000 });
      const mutex = new libraries.locks.Mutex(
        await libraries.client.Session.open(own, { ttl: 60 }),
        'one',
      );
      while (!isOver) {
        await mutex.run(async ({ key }) => {
          appendFileSync(file, `begin ${kind} ${key}\n`);
          await sleep(5);
          appendFileSync(file, `end ${kind} ${key}\n`);
        });
      }
    };
    const inShell = async () => {
      const script = ['begin', 'end']
        .map((step) => `echo ${step} etcdctl $ETCD_LOCK_KEY >> "$0"`)
        .join('; sleep 0.005; ');
      const args = [
        '--endpoints',
        cluster.endpoints.join(),
        'lock',
        '--ttl=10',
        'one',
        '--',
        'sh',
        '-c',
        script,
        file,
      ];
      // It may give up when its member stops.
      while (!isOver)
        await new Program(args, { executable: 'etcdctl', variables: { ETCDCTL_API: '3' } }).exited;
    };
    const contenders = cluster.endpoints.flatMap((_, at, all) => {
      const endpoints = [...all.slice(at), ...all.slice(0, at)];
      return [inNode('new', { client, locks }, endpoints), inNode('released', released, endpoints)];
    });
    const ended = Promise.all([...contenders, inShell()]);
    const allHadTurns = () => {
      const from = lines().length;
      const turnsOf = (kind: string) =>
        lines()
          .slice(from)
          .filter((line) => line.startsWith(`end ${kind} `)).length;
      const had = until(
        'each kind of client has had the lock',
        () => kinds.every((kind) => turnsOf(kind) >= 5),
        { withinMs: 60_000 },
      );
      return Promise.race([had, ended]);
    };

    await allHadTurns();
    for (const member of cluster.members) {
      await member.stop();
      await member.run();
      await allHadTurns();
    }
    isOver = true;
    await ended;

    const holders = lines()
      .filter((_, at) => at % 2 === 0)
      .map((line) => line.replace('begin ', ''));
    assert.deepEqual(
      lines(),
      holders.flatMap((holder) => [`begin ${holder}`, `end ${holder}`]),
      'no overlap',
    );
    const held = holders.map((holder) => holder.split(' ')[1]);
    const entered = await keysInOrderOfCreation(cluster.endpoints);
    // Only the entries of etcdctl, which have no id, may have left without the lock.
    assert.deepEqual(
      held,
      entered.filter((key) => key.includes('.') || held.includes(key)),
    );
    t.diagnostic(
      kinds
        .map((kind) => `${kind}: ${holders.filter((one) => one.startsWith(kind)).length}`)
        .join(', '),
    );
  });
}

async function keysInOrderOfCreation(endpoints: readonly string[]): Promise<string[]> {
  await using reader = new client.Client({ endpoints });
  await reader.put('one/last', '');
  const keys: string[] = [];
  for await (const { type, key, kv } of reader.watch({ prefix: 'one/', startRevision: 1 })) {
    if (key === 'one/last') break;
    if (type === 'put' && kv.version === 1) keys.push(key);
  }
  return keys;
}
