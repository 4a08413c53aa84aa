import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type HttpAnswer, http, until } from '../../support/processes/processes.ts';
import {
  type RealCluster,
  smallFiles,
  startCluster,
} from '../../support/processes/real-cluster.ts';
import { inject, pause, restart } from '../faults/fault.ts';
import { type Load, startLoad } from '../faults/load.ts';

/** Long enough that a busy machine causes no election. */
const electionMs = 3_000;

// Both tests mostly wait, so they run at the same time.
describe('changes of the leader under load', { concurrency: 2 }, () => {
  test('a rolling restart under load transfers leadership and fails no write', async (t) => {
    const cluster = await startCluster(t, 3, [...smallFiles, '--election-ms', String(electionMs)]);
    const load = await startLoad(t, cluster, { clients: 10, rate: 250 });
    // Restarts the leader first, so that at least one transfer happens.
    const { leader } = await cluster.leader();
    for (const member of [leader, ...cluster.others(leader)]) {
      const before = await cluster.leader();
      const whileStopped = async (): Promise<void> => {
        const { term } = await cluster.leader();
        if (before.leader !== member)
          return assert.equal(term, before.term, 'stopping a follower causes no election');
        await load.clientsGoOn(20);
        assert.match(member.program.stdout, /stepped_down/, 'the leader hands over before it ends');
      };
      await inject(load, [restart(member, whileStopped)]);
    }
    await load.check();
    // A graceful shutdown leaves no write with an unknown outcome (protocol [W-13]).
    assert.deepEqual(
      load.errors.filter(({ ambiguous, retryable }) => ambiguous || !retryable),
      [],
    );
  });

  test('a leader that is paused for 5 s is replaced, steps down, loses no write and serves no stale read', async (t) => {
    const cluster = await startCluster(t, 3);
    const load = await startLoad(t, cluster, { clients: 10, rate: 250 });
    const { leader, term } = await cluster.leader();
    await write(load, 'before');
    let late: Promise<HttpAnswer>[] = [];
    const whilePaused = async (): Promise<void> => {
      const longEnough = sleep(5_000);
      await cluster.leader(cluster.others(leader));
      await write(load, 'after');
      // These requests wait in the socket buffers. The leader reads them before it receives a
      // message from its successor.
      late = Array.from({ length: 20 }, () =>
        http(leader.address, '/v1/kv/paused', { timeoutMs: 25_000 }),
      );
      await Promise.all([longEnough, sleep(200)]);
    };
    await inject(load, [pause(leader, whilePaused)]);
    const isStale = ({ status, body }: HttpAnswer) =>
      status < 500 && !(status === 200 && body === 'after');
    const answers = await Promise.all(late);
    assert.deepEqual([answers.length, answers.filter(isStale)], [20, []]);
    await until(
      'the paused leader has stepped down',
      async () => !(await leader.status()).isLeader,
    );
    assert.ok((await cluster.leader()).term > term);
    await load.check();
  });
});

async function write(load: Load<RealCluster>, value: string): Promise<void> {
  const isWritten = async () =>
    (await load.call({ type: 'put', key: 'paused', value })).type === 'ok';
  await until(`"${value}" is written`, isWritten);
}
