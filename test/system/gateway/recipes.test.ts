/** Uses all recipes through two gateways before a real etcd while one of the gateways is killed. */

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Client, Session } from '@lockstep/client';
import { noRedis, RedisProcess } from '../../../recipes/redis/test/support/redis-process.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import type { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import { useReboots } from './reboots.ts';
import { recipes } from './recipes.ts';

const skip = noEtcd || noRedis;

const uses = Object.entries({ ...recipes, 'the reboots of two hosts': useReboots });

/** Runs an action once all participants have arrived, or have failed before. */
class Meeting {
  #missing: number;
  #hold: () => void = () => {};
  readonly #complete = new Promise<void>((resolve) => {
    this.#hold = resolve;
  });
  readonly #over: Promise<void>;

  constructor(participants: number, action: () => Promise<void>) {
    this.#missing = participants;
    this.#over = this.#complete.then(action);
  }

  arrive(): Promise<void> {
    this.#missing--;
    if (this.#missing === 0) this.#hold();
    return this.#over;
  }
}

/** Resolves when the lease was renewed after the call. */
async function renewed(session: Session): Promise<void> {
  let least = session.remainingMs();
  await until('the session was renewed', () => {
    session.assertValid();
    const remaining = session.remainingMs();
    const isRenewed = remaining > least;
    least = Math.min(least, remaining);
    return isRenewed;
  });
}

for (const members of [1, 3]) {
  describe(`through two gateways before an etcd of ${members}, of which one gateway is killed`, {
    skip,
    concurrency: true,
  }, () => {
    const undo: (() => Promise<void>)[] = [];
    const redis = new RedisProcess();
    let servers: Deployment;
    const meeting = new Meeting(uses.length, async () => {
      await servers.gateways[0]?.kill();
    });
    before(async () => {
      await redis.run();
      servers = await startGateways({ after: (run) => undo.push(run) }, { members });
    });
    after(async () => {
      for (const run of undo.toReversed()) await run();
      await redis.kill();
    });

    for (const [name, use] of uses) {
      test(`${name} works`, async (t) => {
        const { endpoints } = servers;
        const first = new Client({ endpoints });
        const second = new Client({ endpoints: endpoints.toReversed() });
        t.after(() => Promise.all([first.close(), second.close()]));
        const sessions: Session[] = [];
        let hasArrived = false;
        const arrive = (): Promise<void> => {
          hasArrived = true;
          return meeting.arrive();
        };
        try {
          await use({
            first,
            second,
            redis,
            async open(client) {
              const session = await Session.open(client);
              sessions.push(session);
              return session;
            },
            async gatewayLost() {
              assert.deepEqual([first.endpoint, second.endpoint], endpoints);
              await arrive();
              await Promise.all(sessions.map(renewed));
            },
          });
          for (const session of sessions) session.assertValid();
        } finally {
          if (!hasArrived) void arrive();
        }
      });
    }
  });
}
