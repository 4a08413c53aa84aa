import { etcdRange, type HttpRequest, jsonPost, numberedKey } from './driver.ts';
import { counted, type Operation, type Stage } from './stage.ts';
import { type Subject, timed } from './subject.ts';

/** The revision at which each subject's watches start. */
type Starts = ReadonlyMap<Subject, number>;

const connections = 1_000;

export async function timeWatches(stage: Stage): Promise<void> {
  for (const count of [100, 10_000]) {
    const prefix = `watched${count}/`;
    const starts = await nextRevisions(stage);
    for (const subject of stage.all) await subject.load(prefix, count, { batch: 1 });
    await stage.feature(`watch, ${counted(count, 'past events')}`, {
      go: (one) => one.go({ op: 'catchUp', key: prefix, rev: starts.get(one), want: count }),
      v3: (one) => readStreams(one, [etcdWatch(etcdRange(prefix), starts.get(one))], count),
      v1: (one) => readStreams(one, [ownWatch(`prefix=${prefix}`, starts.get(one))], count),
      library: (one) =>
        timed(() => take(one.client.watch({ prefix }, { startRevision: starts.get(one) }), count)),
    });
    await stage.feature(
      `create, ${counted(count, 'watches')}`,
      { go: (one) => one.go({ op: 'watch', key: 'new/', n: count }) },
      { after: (one) => one.go({ op: 'unwatch' }) },
    );
  }
}

/** Each client's only event follows many unrelated revisions, as after a member's restart. */
export async function timeResumes(stage: Stage): Promise<void> {
  for (const subject of stage.all) await subject.load('folder/', 5_000, { size: 16 });
  const early = await nextRevisions(stage);
  // etcd takes minutes to write so many revisions, so that row's baseline is the shorter history.
  const own = stage.all[0] as Subject;
  await own.load('busy/', 900_000, { batch: 1, size: 16 });
  const starts = await nextRevisions(stage);
  for (const subject of stage.all) {
    await subject.load('busy/', 100_000, { batch: 1, size: 16 });
    await subject.load('quiet/', connections);
    await subject.load('folder/', 1);
    await subject.go({ op: 'resume', n: 0, conns: connections });
  }
  const resume = (mode: string, from: Starts, key = 'quiet/', conns = connections): Operation => {
    return (one) => one.go({ op: 'resume', key, n: connections, conns, mode, rev: from.get(one) });
  };
  const keys = Array.from({ length: connections }, (_, at) => numberedKey('quiet/', at));
  const clients = new Map(stage.locksteps.map((one) => [one, keys.map(() => one.connect())]));
  for (const all of clients.values()) await Promise.all(all.map((client) => client.get('none')));
  const streams = (request: (key: string, start?: number) => HttpRequest): Operation => {
    return (one) =>
      readStreams(
        one,
        keys.map((key) => request(key, starts.get(one))),
        1,
      );
  };
  const behind = '100,000 revisions behind';
  await stage.feature(`resume 1,000 connections with a key each, ${behind}`, {
    go: resume('key', starts),
    v3: streams((key, start) => etcdWatch({ key: btoa(key) }, start)),
    v1: streams((key, start) => ownWatch(`key=${key}`, start)),
    library: (one) => {
      const options = { startRevision: starts.get(one) };
      const first = (client, at: number) => take(client.watch(keys[at], options), 1);
      return timed(() => Promise.all(clients.get(one)?.map(first) ?? []));
    },
  });
  const others = {
    '1,000 connections with a prefix each': resume('prefix', starts),
    '1,000 connections on a folder of 5,000 keys': resume('folder', starts, 'folder/'),
    '1,000 keys on one connection': resume('key', starts, 'quiet/', 1),
  };
  for (const [name, go] of Object.entries(others))
    await stage.feature(`resume ${name}, ${behind}`, { go });
  await stage.row(
    'resume 1,000 connections with a key each, 1,000,000 revisions behind',
    'Go',
    async (one) => (one === own ? resume('key', early)(one) : Number.NaN),
    { name: behind, run: resume('key', starts) },
  );
}

async function nextRevisions({ all }: Stage): Promise<Starts> {
  const starts = new Map<Subject, number>();
  for (const subject of all) starts.set(subject, (await subject.revision()) + 1);
  return starts;
}

function etcdWatch(range: object, start: number | undefined): HttpRequest {
  return jsonPost('/v3/watch', { create_request: { ...range, start_revision: start } });
}

function ownWatch(query: string, start: number | undefined): HttpRequest {
  return { method: 'GET', path: `/v1/watch?${query}&startRevision=${start}` };
}

function readStreams(subject: Subject, requests: readonly HttpRequest[], events: number) {
  return subject.go({ op: 'streams', requests, pattern: '"kv":', want: events });
}

async function take(events: AsyncIterable<unknown>, count: number): Promise<void> {
  let left = count;
  for await (const _ of events) if (--left === 0) return;
  throw new Error(`the watch ended ${left} events early`);
}
