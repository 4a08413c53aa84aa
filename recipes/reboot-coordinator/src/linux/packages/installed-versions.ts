/**
 * Compares updates with the installed versions. This also detects downgrades and removals, because
 * a held package never shows up as pending again. An install command may format versions its own
 * way, so the baseline is what the database had right after the installation.
 */
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Rollbacks } from '../../agent/host.ts';
import { policyDefaults } from '../../policy/records/policy-settings.ts';
import { compareVersions, type VersionScheme, versionParts } from '../../policy/version-order.ts';
import { readSmallFile, writeSmallFile } from '../../system/small-file.ts';
import { type InstalledPackage, listPackages, packageDatabases } from './package-database.ts';
import { listBytesMax, packageName } from './package-system.ts';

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
  readonly database?: VersionScheme | undefined;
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
      found.isComplete && spelledOut(found.version) === spelledOut(version);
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
    for (const database of packageDatabases) {
      if ((this.#options.database ?? database.scheme) !== database.scheme) continue;
      const listed = await listPackages(database, { root, env, signal });
      for (const one of 'value' in listed ? listed.value : []) {
        const { name, architecture, version, isComplete } = one;
        for (const key of [name, `${name}:${architecture}`, `${name}.${architecture}`]) {
          const other = installed.get(key);
          const isUnfinishedTwin = other?.version === version && !isComplete;
          if (other === undefined || isOlder(other, version) || isUnfinishedTwin)
            installed.set(key, one);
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

function spelledOut(version: string): string {
  const { epoch = '0', upstream, release = '' } = versionParts(version);
  return `${epoch}:${upstream}-${release}`;
}

function isOlder({ version, scheme }: InstalledPackage, other: string): boolean {
  return compareVersions(scheme, version, other) < 0;
}
