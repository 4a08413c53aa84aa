import { setTimeout as sleep } from 'node:timers/promises';
import { concurrently } from '../concurrently.ts';
import { activityOf } from '../processes.ts';
import { jsonPost } from './driver.ts';
import { counted, type Operation, type Stage } from './stage.ts';
import { repeatedly, type Subject, timed } from './subject.ts';

const ttl = 600;

export async function timeLeases(stage: Stage): Promise<void> {
  await timeOneRenewal(stage);
  for (const count of [100, 10_000]) {
    const ids = new Map<Subject, string[]>();
    const grant: Operation = (subject) => subject.go({ op: 'grant', n: count, ttl });
    const post = (path: string, body: object) => (subject: Subject) =>
      subject.go({ op: 'httpMany', conc: 64, requests: Array(count).fill(jsonPost(path, body)) });
    const leases = counted(count, 'leases');
    await stage.feature(`grant, ${leases}`, {
      go: grant,
      v3: post('/v3/lease/grant', { TTL: ttl }),
      v1: post('/v1/lease.grant', { ttl }),
      library: (subject) => timed(async () => ids.set(subject, await grantAll(subject, count))),
    });
    await stage.feature(`renew, ${leases}`, {
      go: (subject) => subject.goRepeatedly({ op: 'renew' }),
      library: (subject) => {
        const own = ids.get(subject) ?? [];
        const renew = (at: number) => subject.client.leases.keepAlive(own[at] ?? '');
        return timed(() => concurrently(count, 200, renew));
      },
    });
    const revoke: Operation = (subject) => subject.go({ op: 'revoke' });
    await stage.feature(`revoke, ${leases}`, { go: revoke }, { before: grant });
  }
  await stage.feature('list all leases', { go: (one) => one.goRepeatedly({ op: 'leases' }) });
}

async function timeOneRenewal(stage: Stage): Promise<void> {
  const ids = new Map<Subject, string[]>();
  for (const subject of stage.all) await subject.go({ op: 'grant', n: 1, ttl });
  for (const subject of stage.locksteps) ids.set(subject, await grantAll(subject, 1_000));
  await stage.feature('renew, one lease', { go: (one) => one.goRepeatedly({ op: 'renewOnce' }) });
  const renew = (subject: Subject, at: number) =>
    subject.client.leases.keepAlive(ids.get(subject)?.[at % 1_000] ?? '');
  const put = ({ client }: Subject) => client.put('key', 'value');
  await stage.row('renew, one lease', 'library', (one) => repeatedly(() => renew(one, 0)), {
    name: 'a put',
    run: (subject) => repeatedly(() => put(subject)),
  });
  // What 1,000 sessions with the default TTL send.
  await stage.row('CPU per second, 300 renewals a second', 'library', cpuUnder(renew), {
    name: 'as many puts',
    run: cpuUnder(put),
  });
}

/** Measures the member's CPU time for a second of calls, one every 3 ms. */
function cpuUnder(call: (subject: Subject, at: number) => Promise<unknown>): Operation {
  return async (subject) => {
    const calls: Promise<unknown>[] = [];
    const timer = setInterval(() => calls.push(call(subject, calls.length)), 3);
    await sleep(300);
    const before = activityOf(subject.pids).cpuMs;
    await sleep(1_000);
    const cpuMs = activityOf(subject.pids).cpuMs - before;
    clearInterval(timer);
    await Promise.all(calls);
    return cpuMs;
  };
}

async function grantAll({ client }: Subject, count: number): Promise<string[]> {
  const ids: string[] = [];
  await concurrently(count, 64, async () => ids.push((await client.leases.grant({ ttl })).id));
  return ids;
}
