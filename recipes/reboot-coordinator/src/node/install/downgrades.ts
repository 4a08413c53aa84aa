/**
 * Finds downgrades in the database of dpkg or rpm, because a package on hold is not pending again.
 * An install command may name anything, and write versions in its own way. So the versions to
 * compare with are those that the database had right after the installation.
 */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { belowRoot } from '../host/below-root.ts';
import { runProgram } from '../host/shell-command.ts';
import { readSmallFile, writeSmallFile } from '../host/small-file.ts';
import { compareLikeDpkg, compareLikeRpm } from '../host/version-order.ts';
import { listBytesMax } from './package-system.ts';

interface Database {
  readonly folder: string;
  /** Returns the program that prints a line `NAME ARCHITECTURE VERSION` for each package. */
  readonly query: (folder: string) => readonly string[];
  readonly compare: (a: string, b: string) => number;
}

const databases: readonly Database[] = [
  {
    folder: '/var/lib/dpkg',
    query: (folder) => [
      'dpkg-query',
      `--admindir=${folder}`,
      '--show',
      `--showformat=\${Package} \${Architecture} \${Version}\\n`,
    ],
    compare: compareLikeDpkg,
  },
  {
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

interface Installed {
  readonly version: string;
  readonly database: Database;
}

export interface DowngradesOptions {
  /** The file that keeps the versions of the last installation across a reboot. */
  readonly path: string;
  readonly root: string;
  readonly env: NodeJS.ProcessEnv;
}

/** All packages are written as `name=version`. */
export class Downgrades {
  readonly #options: DowngradesOptions;

  constructor(options: DowngradesOptions) {
    this.#options = options;
  }

  /** Notes the versions that an installation of these packages has brought. @throws Error if it cannot write. */
  async note(packages: readonly string[], signal: AbortSignal): Promise<void> {
    const { path } = this.#options;
    const installed = await this.#installed(signal);
    if (signal.aborted) return;
    const lines = packages.flatMap((one) => {
      const found = installed.get(nameOf(one));
      return found === undefined ? [] : [`${one} ${found.version}\n`];
    });
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeSmallFile(path, lines.join(''));
  }

  /** Returns those of these packages that are older now than after their installation. */
  async among(packages: readonly string[], signal: AbortSignal): Promise<string[]> {
    const text = await readSmallFile(this.#options.path, listBytesMax).catch(() => undefined);
    const noted = wordsOf(text ?? '').filter(([one = '']) => packages.includes(one));
    if (noted.length === 0) return [];
    const installed = await this.#installed(signal);
    return noted.flatMap(([one = '', version = '']) => {
      const now = installed.get(nameOf(one));
      return now !== undefined && isOlder(now, version) ? [one] : [];
    });
  }

  /** Returns the newest version of each package, under its name with and without the architecture. */
  async #installed(signal: AbortSignal): Promise<Map<string, Installed>> {
    const { root, env } = this.#options;
    const installed = new Map<string, Installed>();
    for (const database of databases) {
      const folder = await belowRoot(root, database.folder).catch(() => '');
      if (!existsSync(folder)) continue;
      const limits = { timeoutMs: queryMsMax, outputBytesMax: listBytesMax };
      const end = await runProgram(database.query(folder), { ...limits, env, signal });
      // A part of the list may lack the newest version.
      if (end.code !== 0) continue;
      for (const [name = '', architecture, version] of wordsOf(end.output)) {
        if (!version) continue;
        for (const key of [name, `${name}:${architecture}`, `${name}.${architecture}`]) {
          const other = installed.get(key);
          if (other === undefined || isOlder(other, version))
            installed.set(key, { version, database });
        }
      }
    }
    return installed;
  }
}

function nameOf(one: string): string {
  return one.slice(0, one.indexOf('='));
}

function wordsOf(text: string): string[][] {
  return text.split('\n').map((line) => line.split(' '));
}

function isOlder({ version, database }: Installed, other: string): boolean {
  const [own, others] = [partsOf(version), partsOf(other)];
  const orders = own.map((part, at) => database.compare(part, others[at] ?? ''));
  return (orders.find((order) => order !== 0) ?? 0) < 0;
}

/** Splits `EPOCH:VERSION-RELEASE`. */
function partsOf(whole: string): string[] {
  const [, epoch = '0', version = '', release = ''] =
    /^(?:(\d+):)?(.*?)(?:-([^-]*))?$/.exec(whole) ?? [];
  return [epoch, version, release];
}
