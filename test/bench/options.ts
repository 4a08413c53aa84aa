import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import type { MeasuredSystem, SystemName } from './model.ts';

export const usage = `npm run bench -- [options]

  --members 1|3|5        cluster size to measure (default: 1 and 3; for failover 3 and 5; for
                         hand-over and open-* 3)
  --only PART,...        parts to run (default: all):
                           put, get       as many requests as possible
                           large          puts and gets of 16 KiB, by 100 clients
                           tls            puts and gets over TLS, by 100 clients
                           watch          one writer and 1,000 watches
                           fan-out        one change for 1,000 and 10,000 WebSocket watchers of one
                                          member, also beside a bare ws broadcast
                           locks          acquire and release uncontended locks
                           contended      one lock with 20 contenders in four processes, with empty
                                          tasks and with 20 ms tasks
                           network        one lock worker, with a 1 ms round trip between all
                                          processes; needs Go
                           few-locks      20 locks a second for a minute, from the start of a cluster
                           hand-over      from the release of a lock until the waiter has it
                           lock-loss      a holder that loses its connection
                           dead-holder    from the death of a holder until the lock is free, beside
                                          an advisory lock if PostgreSQL is installed
                           long-queues    the cost of a permit and of a waiter, among few and many
                           open-mutex     goodput of one mutex under open-loop load: random arrivals
                                          that don't wait for earlier requests
                           open-semaphore the same for a semaphore, with Redis in place of etcd
                           failover       a leader that is killed; restarts in turn
                           frozen         a leader or a follower that is frozen
                           idle           members, a client and an agent that have nothing to do
                           command        from the start of a command to its end, beside etcdctl
                           wide           every feature through every interface, beside etcd or a
                                          floor; needs Go
  --groups NAME,...      for wide: only these groups of rows, such as ranges or leases
  --clients N,...        numbers of clients (default: 1,100,500), or of workers for locks
                         (default: 1,100); large and tls use the last one; for fan-out, of
                         connections
  --disk-ms N            for contended and hand-over: add N ms to each disk sync; needs strace
  --round-trip-ms N      for contended and hand-over: the round trip between processes; needs Go
  --rates N,...          for open-*: offered requests per second (default: 100,150,200,300,500,800)
  --system NAME,...      systems to measure, interleaved (default: etcd and lockstep):
                           etcd, lockstep
                           gateway        a Lockstep gateway to an etcd cluster; not for locks
  --etcd PATH            the etcd program to measure (default: etcd)
  --executable PATH      for command: also measure this single executable
  --released             also measure the latest release, with its own client for locks; with
                         BENCH_CHECKOUT=DIR in the environment, another built checkout
  --keys N               use N keys in turn (default: 10,000)
  --puts-under-way N     for watches: the limit of undelivered puts (default: 1, then 10)
  --seconds S            measure each run for S seconds (default: 5; for few-locks 60)
  --warm-up S            apply the load for S seconds before measuring steady state (default: 20;
                         for open-* at most 3 at each rate)
  --runs N               runs per row, of which the table shows the median (default: 3; for
                         hand-over and open-* 1)
  --quick                same as --runs 1 --seconds 2 --warm-up 1
  --profile              print CPU profiles of the Lockstep members or the gateway, and of the
                         driver for locks (the results are not comparable)
  --shares               divide the CPU time among client, members, sockets, disk and waking up;
                         needs perf (Debian: linux-perf) and root
  --data-root DIR        parent of the data directories (default: the temporary directory)
  --json FILE            write all results to this file; npm run bench:chart draws those of open-*
`;

const parts = [
  'put',
  'get',
  'large',
  'tls',
  'watch',
  'fan-out',
  'locks',
  'contended',
  'network',
  'few-locks',
  'hand-over',
  'lock-loss',
  'dead-holder',
  'long-queues',
  'open-mutex',
  'open-semaphore',
  'failover',
  'frozen',
  'idle',
  'command',
  'wide',
] as const;
export type Part = (typeof parts)[number];

const defaultSystems = ['etcd', 'lockstep'] as const;

export interface Options {
  readonly members: readonly number[];
  readonly failoverMembers: readonly number[];
  /** Like `slowRuns`, for the parts whose runs take long: hand-over and open-loop load. */
  readonly slowMembers: readonly number[];
  readonly parts: readonly Part[];
  readonly groups: readonly string[] | undefined;
  readonly quick: boolean;
  readonly clients: readonly number[] | undefined;
  /** The delays for the parts that measure handoffs. */
  readonly delays: { readonly diskMs: number; readonly roundTripMs: number };
  readonly rates: readonly number[];
  readonly systems: readonly SystemName[];
  readonly etcd: string;
  readonly executable: string | undefined;
  readonly released: boolean;
  readonly keys: number;
  readonly putsUnderWay: readonly number[];
  readonly seconds: number;
  readonly fewLocksSeconds: number;
  readonly warmUpSeconds: number;
  readonly runs: number;
  readonly slowRuns: number;
  readonly profile: boolean;
  readonly shares: boolean;
  readonly dataRoot: string;
  readonly json: string | undefined;
  readonly help: boolean;
}

/** @throws Error with the invalid option and its valid values. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...args],
    options: {
      members: { type: 'string' },
      only: { type: 'string' },
      groups: { type: 'string' },
      clients: { type: 'string' },
      'disk-ms': { type: 'string', default: '0' },
      'round-trip-ms': { type: 'string', default: '0' },
      rates: { type: 'string', default: '100,150,200,300,500,800' },
      system: { type: 'string' },
      etcd: { type: 'string', default: 'etcd' },
      executable: { type: 'string' },
      released: { type: 'boolean', default: false },
      keys: { type: 'string', default: '10000' },
      'puts-under-way': { type: 'string' },
      seconds: { type: 'string' },
      'warm-up': { type: 'string' },
      runs: { type: 'string' },
      quick: { type: 'boolean', default: false },
      profile: { type: 'boolean', default: false },
      shares: { type: 'boolean', default: false },
      'data-root': { type: 'string', default: tmpdir() },
      json: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  const only = (values.only?.split(',') ?? parts).flatMap((part) => oneOf('--only', part, parts));
  const quick = values.quick;
  const secondsOr = (usual: string): number =>
    whole('--seconds', values.seconds ?? (quick ? '2' : usual), 1, 600);
  const sizes = oneOf('--members', values.members, ['1', '3', '5']).map(Number);
  const underWay = values['puts-under-way'];
  return {
    members: sizes.filter((size) => size < 5 || values.members !== undefined),
    failoverMembers: sizes.filter((size) => size > 1),
    slowMembers: values.members === undefined ? [3] : sizes,
    parts: parts.filter((part) => only.includes(part)),
    groups: values.groups?.split(','),
    clients: values.clients?.split(',').map((count) => whole('--clients', count, 1, 10_000)),
    delays: {
      diskMs: whole('--disk-ms', values['disk-ms'], 0, 100),
      roundTripMs: whole('--round-trip-ms', values['round-trip-ms'], 0, 100),
    },
    rates: values.rates.split(',').map((rate) => whole('--rates', rate, 1, 10_000)),
    systems: (values.system?.split(',') ?? defaultSystems).flatMap((system) =>
      oneOf('--system', system, [...defaultSystems, 'gateway'] as const),
    ),
    quick,
    etcd: values.etcd,
    executable: values.executable,
    released: values.released,
    keys: whole('--keys', values.keys, 1, 100_000),
    putsUnderWay: underWay === undefined ? [1, 10] : [whole('--puts-under-way', underWay, 1, 10)],
    seconds: secondsOr('5'),
    fewLocksSeconds: secondsOr('60'),
    warmUpSeconds: whole('--warm-up', values['warm-up'] ?? (quick ? '1' : '20'), 0, 60),
    runs: whole('--runs', values.runs ?? (quick ? '1' : '3'), 1, 100),
    slowRuns: whole('--runs', values.runs ?? '1', 1, 100),
    profile: values.profile,
    shares: values.shares,
    dataRoot: values['data-root'],
    json: values.json,
    help: values.help,
  };
}

export function isMeasured(system: MeasuredSystem, { systems, released }: Options): boolean {
  return system === 'released' ? released : systems.includes(system);
}

function oneOf<Choice extends string>(
  name: string,
  value: string | undefined,
  choices: readonly Choice[],
): readonly Choice[] {
  if (value === undefined) return choices;
  const found = choices.filter((choice) => choice === value);
  if (found.length === 0)
    throw new Error(`invalid ${name} "${value}"; valid values are ${choices.join(', ')}`);
  return found;
}

function whole(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < min || value > max) {
    throw new Error(`invalid ${name} "${text}"; use an integer from ${min} to ${max}`);
  }
  return value;
}
