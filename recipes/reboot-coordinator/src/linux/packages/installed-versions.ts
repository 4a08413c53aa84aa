/**
 * Reads installed versions from the dpkg or rpm database. This also detects downgrades and
 * removals, because a held package never shows up as pending again. An install command may format
 * versions its own way, so the baseline is what the database had right after the installation.
 */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Rollbacks } from '../../agent/host.ts';
import { policyDefaults } from '../../policy/records/policy-settings.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import { runProgram } from '../../system/shell-command.ts';
import { readSmallFile, writeSmallFile } from '../../system/small-file.ts';
import { compareLikeDpkg, compareLikeRpm } from '../../system/version-order.ts';
import { listBytesMax, packageName } from './package-system.ts';

interface PackageDatabase {
  readonly name: 'dpkg' | 'rpm';
  readonly folder: string;
  /**
   * Returns the program that prints a line `NAME ARCHITECTURE VERSION [STATE ERROR]` for each
   * package.
   */
  readonly query: (folder: string) => readonly string[];
  readonly compare: (a: string, b: string) => number;
}

const databases: readonly PackageDatabase[] = [
  {
    name: 'dpkg',
    folder: '/var/lib/dpkg',
    query: (folder) => [
      'dpkg-query',
      `--admindir=${folder}`,
      '--show',
      `--showformat=\${Package} \${Architecture} \${Version} \${db:Status-Status} \${db:Status-Eflag}\\n`,
    ],
    compare: compareLikeDpkg,
  },
  {
    name: 'rpm',
    folder: '/var/lib/rpm',
    query: (folder) => [
      'rpm',
      `--dbpath=${folder}`,
      '-qa',
      '--nodigest',
      '--nosignature',
      '--queryformat=%{NAME} %{ARCH} %{EVR}\\n',
    ],
    compare: compareLikeRpm,
  },
];

const queryMsMax = 30_000;

interface InstalledPackage {
  readonly version: string;
  readonly database: PackageDatabase;
  /** False if the package is only unpacked, or its scripts or triggers have not succeeded. */
  readonly isComplete: boolean;
}

/** A recently installed package version, stored as one line of the versions file. */
interface VersionRecord {
  /** The package as `name=version`, spelled as in the list of updates. */
  readonly listed: string;
  readonly version: string;
  readonly at: number;
  /** `gone`: reported as removed or replaced. An older version may still follow. */
  readonly state: 'present' | 'gone';
}

export interface InstalledVersionsOptions {
  /** The file that keeps the versions across a reboot. */
  readonly path: string;
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
  /** Default: the first database that has any packages. */
  readonly database?: PackageDatabase['name'] | undefined;
}

/** Tracks the versions installed in the past week. */
export class InstalledVersions {
  readonly #options: InstalledVersionsOptions;

  constructor(options: InstalledVersionsOptions) {
    this.#options = options;
  }

  /**
   * Records the installed versions of these packages after an installation.
   * @throws Error if the file cannot be written.
   */
  async note(packages: readonly string[], signal: AbortSignal): Promise<void> {
    const installed = await this.#queryInstalled(signal);
    const records = packages.flatMap((listed): VersionRecord[] => {
      const found = installed?.get(packageName(listed));
      return found ? [{ listed, version: found.version, at: Date.now(), state: 'present' }] : [];
    });
    if (records.length === 0) return;
    const earlier = (await this.#read()).filter(({ listed }) => !packages.includes(listed));
    await this.#write([...earlier, ...records]);
  }

  /**
   * See `Installer.installedAmong`. A name or version that the database doesn't use never matches.
   */
  installedAmong(packages: readonly string[], signal: AbortSignal): Promise<string[] | undefined> {
    const matches = (found: InstalledPackage, version: string): boolean =>
      found.isComplete && String(partsOf(found.version)) === String(partsOf(version));
    return this.#filter(packages, matches, signal);
  }

  /**
   * Returns the packages of which the host has an older version; undefined if no database answers.
   */
  missingAmong(packages: readonly string[], signal: AbortSignal): Promise<string[] | undefined> {
    return this.#filter(packages, isOlder, signal);
  }

  /** See `Installer.reportRollbacks`. */
  async reportRollbacks(
    report: (found: Rollbacks) => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<void> {
    const records = await this.#read();
    const installed = records.length === 0 ? undefined : await this.#queryInstalled(signal);
    if (installed === undefined) return;
    const [downgraded, removed, kept]: [string[], string[], VersionRecord[]] = [[], [], []];
    for (const note of records) {
      const now = installed.get(packageName(note.listed));
      if (now !== undefined && isOlder(now, note.version)) downgraded.push(note.listed);
      else if (note.state === 'gone' || now?.version === note.version) kept.push(note);
      else {
        removed.push(note.listed);
        kept.push({ ...note, state: 'gone' });
      }
    }
    if (downgraded.length + removed.length === 0 || !(await report({ downgraded, removed })))
      return;
    // Ignore a write error, such as a full disk. The next check then reports the packages again.
    await this.#write(kept).catch(() => {});
  }

  async #filter(
    packages: readonly string[],
    matches: (found: InstalledPackage, version: string) => boolean,
    signal: AbortSignal,
  ): Promise<string[] | undefined> {
    const installed = await this.#queryInstalled(signal);
    if (installed === undefined) return undefined;
    return packages.filter((one) => {
      const found = installed.get(packageName(one));
      return found !== undefined && matches(found, one.slice(one.indexOf('=') + 1));
    });
  }

  async #read(): Promise<VersionRecord[]> {
    const text = await readSmallFile(this.#options.path, listBytesMax).catch(() => undefined);
    return wordsOf(text ?? '')
      .map(
        ([listed = '', version = '', at, word]): VersionRecord => ({
          listed,
          version,
          at: Number(at),
          state: word === 'gone' ? word : 'present',
        }),
      )
      .filter(({ at }) => Date.now() <= at + policyDefaults.failureAgeMs);
  }

  async #write(records: readonly VersionRecord[]): Promise<void> {
    const { path } = this.#options;
    const lines = records.map(
      ({ listed, version, at, state }) => `${listed} ${version} ${at} ${state}\n`,
    );
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeSmallFile(path, lines.join(''));
  }

  /**
   * Returns the newest version of each package, under its name with and without the architecture;
   * undefined if no database answers.
   */
  async #queryInstalled(signal: AbortSignal): Promise<Map<string, InstalledPackage> | undefined> {
    const { root, env } = this.#options;
    const installed = new Map<string, InstalledPackage>();
    for (const database of databases) {
      if ((this.#options.database ?? database.name) !== database.name) continue;
      const folder = await resolveInRoot(root, database.folder).catch(() => '');
      if (!existsSync(folder)) continue;
      const limits = { timeoutMs: queryMsMax, outputBytesMax: listBytesMax };
      const end = await runProgram(database.query(folder), { ...limits, env, signal });
      if (end.code !== 0) continue;
      for (const [name = '', architecture, version, state = 'installed', error = 'ok'] of wordsOf(
        end.output,
      )) {
        if (!version || state === 'config-files') continue;
        const isComplete = state === 'installed' && error === 'ok';
        for (const key of [name, `${name}:${architecture}`, `${name}.${architecture}`]) {
          const other = installed.get(key);
          const isUnfinishedTwin = other?.version === version && !isComplete;
          if (other === undefined || isOlder(other, version) || isUnfinishedTwin)
            installed.set(key, { version, database, isComplete });
        }
      }
      // A host's packages are all in one database, even if it also has the other package manager's
      // tools.
      if (installed.size > 0) return installed;
    }
    return undefined;
  }
}

function wordsOf(text: string): string[][] {
  return text.split('\n').map((line) => line.split(' '));
}

function isOlder({ version, database }: InstalledPackage, other: string): boolean {
  const [own, others] = [partsOf(version), partsOf(other)];
  const comparisons = own.map((part, at) => database.compare(part, others[at] ?? ''));
  return (comparisons.find((order) => order !== 0) ?? 0) < 0;
}

/** Splits `EPOCH:VERSION-RELEASE`. */
function partsOf(whole: string): string[] {
  const [, epoch = '0', version = '', release = ''] =
    /^(?:(\d+):)?(.*?)(?:-([^-]*))?$/.exec(whole) ?? [];
  return [epoch, version, release];
}
