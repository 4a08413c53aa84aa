export interface Group {
  readonly name: string;
  /** Folders whose tests belong to the group, except subfolders that another group lists. */
  readonly folders: readonly string[];
  /**
   * Whether each file has a process of its own, because its tests start processes that end with it. Other files share a
   * few processes: to load the server takes longer than most files.
   */
  readonly ownProcesses?: true;
  /** Names of files that take more than a minute. They start first, so that the others run beside them. */
  readonly long?: readonly string[];
  /** Names of files whose real processes must renew leases of a few seconds. They run last and one at a time. */
  readonly timed?: readonly string[];
  /** Names of files that take seconds of CPU time, most of them searches. `npm test` without arguments skips them. */
  readonly slow?: readonly string[];
  /** Whether `npm test` without arguments skips the group, to stay short. */
  readonly onRequest?: true;
  /** Whether `npm test -- all`, which CI runs, skips the group too. */
  readonly forReleases?: true;
  /** Whether `npm test -- changed` skips the group, because almost any change reaches its slow tests. */
  readonly notForChanges?: true;
}

const packages = [
  'client',
  'server',
  'cli',
  'console',
  ...['locks', 'election', 'reboot-coordinator', 'redis', 'rendezvous'].map(
    (name) => `recipes/${name}`,
  ),
];

/** Groups start in this order: the longest first, so that no core is idle at the end. */
export const groups: readonly Group[] = [
  {
    name: 'simulation',
    folders: ['test/simulation'],
    slow: [
      'backups',
      'determinism',
      'failover',
      'gateway-storm',
      'long-commands',
      'member-events',
      'new-cluster-power',
      'old-disks',
      'planted',
      'regressions',
      'sim-tools',
      'slips',
      'swarm',
      'two-builds',
    ],
  },
  {
    name: 'unit',
    folders: [...packages, 'examples', 'test/bench', 'test/support', 'test/system/chaos/gateways'],
    slow: [
      'database',
      'documents',
      'outbox',
      'repeated-writes',
      'rivals',
      'schedule-by-the-minute',
      'trial-boot',
      'watch-connections',
    ],
  },
  { name: 'lint', folders: ['test/lint'], slow: ['runner', 'typescript-blocks', 'changed'] },
  {
    name: 'scripts',
    folders: ['server/test/scripts', 'recipes/reboot-coordinator/test/scripts'],
    slow: ['raft-random'],
  },
  {
    name: 'members',
    folders: packages.filter((at) => at !== 'console').map((at) => `${at}/test`),
    slow: [
      'agent-role',
      'api/bad-input',
      'api/election',
      'api/http',
      'application',
      'archive',
      'auth/rights-random',
      'bad-use',
      'called-off',
      'canary',
      'canary-stops',
      'command',
      'conditions',
      'coordinate',
      'cron-job',
      'debug-log',
      'departures',
      'directory-lock',
      'documents',
      'double-barrier',
      'election-random',
      'election-run',
      'erasure',
      'etcd/client',
      'etcd/client-transfers',
      'etcd/gateway',
      'etcd/gateway-socket',
      'etcd/password-hash',
      'event-streams',
      'files',
      'fuzz/codecs',
      'fuzz/etcd-client',
      'fuzz/http',
      'fuzz/http2',
      'fuzz/peer',
      'fuzz/snapshot',
      'fuzz/wal',
      'fuzz/websocket',
      'grpc-limits',
      'hosts',
      'http2-aborted',
      'http2-streams',
      'job-history',
      'job-operation',
      'job-random',
      'jobs',
      'json-and-grpc',
      'keys-below-name',
      'lasting-history',
      'lease-restarts',
      'live-document',
      'lock',
      'lock-safety',
      'locks-cost',
      'long-waits',
      'machine-knowledge',
      'manual',
      'membership',
      'membership-random',
      'messenger',
      'months',
      'notifier',
      'orders',
      'outages',
      'patched',
      'peer-port',
      'periodic-job',
      'policy',
      'random',
      'restored-directory',
      'revert',
      'rollouts',
      'scheduled-times',
      'schema',
      'schema-thread',
      'second-decision',
      'shutdown',
      'small-disks',
      'snapshot-files',
      'spares',
      'start-member',
      'stm-isolation',
      'stops',
      'suggestions',
      'test-cluster',
      'test-cluster/parts',
      'tls/clients',
      'uneven-disks',
      'uneven-quotas',
      'unfinished-reboots',
      'unreadable-records',
      'updates',
      'wal-crash',
      'wal-faults',
      'watch',
      'watch-limit',
      'watch-random',
    ],
  },
  {
    name: 'released',
    folders: ['test/released'],
    slow: [
      'contest-earlier',
      'contest-latest',
      'contest-locks',
      'contest-reboots',
      'data',
      'data-fleet',
      'data-host',
      'data-recipes',
      'data-settings',
      'data-updates',
      'surface',
    ],
  },
  {
    name: 'always',
    folders: ['test/system/always'],
    ownProcesses: true,
    slow: ['damage', 'full-disk', 'client-package'],
    notForChanges: true,
  },
  {
    name: 'system',
    folders: ['test/system'],
    ownProcesses: true,
    long: ['manual', 'help-examples', 'scenes'],
    timed: ['cli-lock', 'cluster/leases', 'locks/locks', 'session-thread', 'job-thread'],
    onRequest: true,
  },
  // Long tests with other programs and packages, and tests that examine other tests. `npm run release:check` runs them.
  {
    name: 'release',
    folders: ['test/system/release'],
    ownProcesses: true,
    long: [
      'chaos',
      'gateway-tokens',
      'toolchains',
      'patroni',
      'reboots-behind-haproxy',
      'balancer-views',
      'kubernetes-api',
    ],
    onRequest: true,
    forReleases: true,
  },
];

/** Returns the group with the innermost folder that contains the file. */
export function groupOf(file: string): Group | undefined {
  let innermost = '';
  let found: Group | undefined;
  for (const group of groups) {
    for (const folder of group.folders) {
      if (!file.startsWith(`${folder}/`) || folder.length <= innermost.length) continue;
      innermost = folder;
      found = group;
    }
  }
  return found;
}

/** Matches test files with any extension, to report those that no group would run. */
const testLike = /\.(test|spec)\.[cm]?[jt]sx?$/;

export interface Sorted {
  readonly byGroup: ReadonlyMap<Group, readonly string[]>;
  /** A message for each test without a group and each group without tests. */
  readonly faults: readonly string[];
}

export function sortTests(files: readonly string[]): Sorted {
  const byGroup = new Map<Group, string[]>(groups.map((group) => [group, []]));
  const faults: string[] = [];
  for (const file of files.filter((path) => testLike.test(path))) {
    const group = groupOf(file);
    if (group === undefined || !file.endsWith('.test.ts')) {
      faults.push(
        `${file}: no group runs it; see docs/internals/testing.md for the names and folders of tests`,
      );
    } else byGroup.get(group)?.push(file);
  }
  for (const [group, own] of byGroup) {
    if (own.length === 0) faults.push(`${group.name}: no test in ${group.folders.join(', ')}`);
    for (const list of ['long', 'timed', 'slow'] as const) {
      for (const name of group[list] ?? []) {
        if (!own.some((file) => file.endsWith(`/${name}.test.ts`))) {
          faults.push(`${group.name}: no file ${name}.test.ts, which is listed as ${list}`);
        }
      }
    }
  }
  return { byGroup, faults };
}

/** Returns whether the group of the file names it in one of these lists. */
export function isListed(file: string, list: 'long' | 'timed' | 'slow'): boolean {
  const names = groupOf(file)?.[list] ?? [];
  return names.some((name) => file.endsWith(`/${name}.test.ts`));
}

export function defaultGroups({ byGroup }: Sorted): Sorted['byGroup'] {
  const quick = (files: readonly string[]) => files.filter((file) => !isListed(file, 'slow'));
  const chosen = [...byGroup].filter(([group]) => group.onRequest !== true);
  return new Map(chosen.map(([group, files]) => [group, quick(files)]));
}

export function groupsForCi({ byGroup }: Sorted): Sorted['byGroup'] {
  return new Map([...byGroup].filter(([group]) => group.forReleases !== true));
}

/**
 * Returns the tests that the arguments select. An argument is a group, a file or a folder.
 *
 * @throws {Error} if an argument matches no test.
 */
export function selectTests(all: Sorted, words: readonly string[]): Map<Group, string[]> {
  const chosen = new Set<string>();
  for (const word of words) {
    const path = word.replace(/^\.\//, '').replace(/\/$/, '');
    const found = [...all.byGroup].flatMap(([group, files]) =>
      files.filter((file) => group.name === word || file === path || file.startsWith(`${path}/`)),
    );
    if (found.length === 0) {
      const names = groups.map(({ name }) => name).join(', ');
      throw new Error(`"${word}" is not a test file, a folder with tests or a group (${names})`);
    }
    for (const file of found) chosen.add(file);
  }
  const pick = (files: readonly string[]) => files.filter((file) => chosen.has(file));
  return new Map([...all.byGroup].map(([group, files]) => [group, pick(files)]));
}
