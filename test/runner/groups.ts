export interface Group {
  readonly name: string;
  /** Folders whose tests belong to the group, except subfolders that another group lists. */
  readonly folders: readonly string[];
  /**
   * Whether each file has a process of its own, because its tests start processes that end with it.
   * Other files share a few processes: to load the server takes longer than most files.
   */
  readonly ownProcesses?: true;
  /** Whether its members start from the single executable; see executable.ts. */
  readonly usesExecutable?: true;
  /**
   * Names of files whose real processes must renew leases of a few seconds, or take all cores. They
   * run last, on an almost idle machine.
   */
  readonly timed?: readonly string[];
  /**
   * Whether plain `npm test` skips the group, because it is slow or needs root or outside programs.
   */
  readonly onRequest?: true;
  /** Whether its tests install packages, which plain `npm test` never does. */
  readonly needsRegistry?: true;
  /** Whether `npm test -- all`, which CI runs, skips the group too. */
  readonly forReleases?: true;
  /**
   * Whether `npm test -- changed` skips the group, because almost any change reaches its slow
   * tests.
   */
  readonly notForChanges?: true;
}

const packages = [
  'client',
  'server',
  'cli',
  'console',
  ...['config', 'locks', 'election', 'reboot-coordinator', 'redis', 'rendezvous'].map(
    (name) => `recipes/${name}`,
  ),
];

export const groups: readonly Group[] = [
  {
    name: 'simulation',
    folders: ['test/simulation'],
  },
  {
    name: 'unit',
    folders: [...packages, 'examples', 'test/bench', 'test/support', 'test/system/chaos/gateways'],
  },
  { name: 'lint', folders: ['test/lint'] },
  {
    name: 'scripts',
    folders: ['server/test/scripts', 'recipes/reboot-coordinator/test/scripts'],
  },
  {
    name: 'members',
    folders: packages.filter((at) => at !== 'console').map((at) => `${at}/test`),
  },
  {
    name: 'released',
    folders: ['test/released'],
    needsRegistry: true,
  },
  {
    name: 'always',
    folders: ['test/system/always'],
    ownProcesses: true,
    notForChanges: true,
  },
  {
    name: 'system',
    folders: ['test/system'],
    ownProcesses: true,
    usesExecutable: true,
    timed: [
      'cli-lock',
      'cluster/leases',
      'cluster/sick-member',
      'locks/blocked-holders',
      'locks/locks',
      'session-thread',
      'job-thread',
      'limits/sizing',
    ],
    onRequest: true,
  },
  // Long tests with other programs and packages, and tests that examine other tests.
  // `npm run release:check` runs them.
  {
    name: 'release',
    folders: ['test/system/release'],
    ownProcesses: true,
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
    for (const name of group.timed ?? []) {
      if (!own.some((file) => file.endsWith(`/${name}.test.ts`))) {
        faults.push(`${group.name}: no file ${name}.test.ts, which is listed as timed`);
      }
    }
  }
  return { byGroup, faults };
}

export function isTimed(file: string): boolean {
  const names = groupOf(file)?.timed ?? [];
  return names.some((name) => file.endsWith(`/${name}.test.ts`));
}

/** Returns whether a file opts out of plain `npm test` by its name. */
export function isSlow(file: string): boolean {
  return file.endsWith('.slow.test.ts');
}

export function groupsForCi({ byGroup }: Sorted): Sorted['byGroup'] {
  return new Map([...byGroup].filter(([group]) => group.forReleases !== true));
}

/**
 * Returns the tests that the arguments select. An argument is a group, a file, a folder or `slow`.
 *
 * @throws {Error} if an argument matches no test.
 */
export function selectTests(all: Sorted, words: readonly string[]): Map<Group, string[]> {
  const chosen = new Set<string>();
  for (const word of words) {
    const path = word.replace(/^\.\//, '').replace(/\/$/, '');
    const found = [...all.byGroup].flatMap(([group, files]) =>
      files.filter((file) =>
        word === 'slow'
          ? isSlow(file)
          : group.name === word || file === path || file.startsWith(`${path}/`),
      ),
    );
    if (found.length === 0) {
      const names = groups.map(({ name }) => name).join(', ');
      throw new Error(
        `"${word}" is not a test file, a folder with tests, "slow" or a group (${names})`,
      );
    }
    for (const file of found) chosen.add(file);
  }
  const pick = (files: readonly string[]) => files.filter((file) => chosen.has(file));
  return new Map([...all.byGroup].map(([group, files]) => [group, pick(files)]));
}
