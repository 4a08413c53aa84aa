/** Lists the installed packages in the dpkg or rpm database. */
import type { VersionScheme } from '../../policy/version-order.ts';
import { listFolder } from '../../system/host-files.ts';
import { resolveInRoot } from '../../system/resolve-in-root.ts';
import { failureOf, runProgram } from '../../system/shell-command.ts';
import type { QueryResult, SystemContext } from '../../system/systemd.ts';
import { listBytesMax } from './package-system.ts';

export interface InstalledPackage {
  readonly scheme: VersionScheme;
  readonly name: string;
  readonly architecture: string;
  readonly version: string;
  /** The source package that it was built from. rpm records that version without its epoch. */
  readonly source: { readonly name: string; readonly version: string };
  /** False if the package is only unpacked, or its scripts or triggers have not succeeded. */
  readonly isComplete: boolean;
}

export interface PackageDatabase {
  readonly scheme: VersionScheme;
  readonly folder: string;
  /** Returns the program that prints a line for each package. */
  readonly query: (folder: string) => readonly string[];
  /** Returns undefined for a package that is not installed. */
  readonly parse: (words: readonly string[]) => InstalledPackage | undefined;
}

const dpkgFields = [
  'Package',
  'Architecture',
  'Version',
  'db:Status-Status',
  'db:Status-Eflag',
  'source:Package',
  'source:Version',
];

const dpkg: PackageDatabase = {
  scheme: 'dpkg',
  folder: '/var/lib/dpkg',
  query: (folder) => [
    'dpkg-query',
    `--admindir=${folder}`,
    '--show',
    `--showformat=${dpkgFields.map((name) => `\${${name}}`).join(' ')}\\n`,
  ],
  parse([name = '', architecture = '', version, state, error, sourceName, sourceVersion]) {
    if (!version || state === 'config-files') return undefined;
    const source = { name: sourceName ?? name, version: sourceVersion ?? version };
    const isComplete = state === 'installed' && error === 'ok';
    return { scheme: 'dpkg', name, architecture, version, source, isComplete };
  },
};

const rpm: PackageDatabase = {
  scheme: 'rpm',
  folder: '/var/lib/rpm',
  query: (folder) => [
    'rpm',
    `--dbpath=${folder}`,
    '-qa',
    '--nodigest',
    '--nosignature',
    '--queryformat=%{NAME} %{ARCH} %{EVR} %{SOURCERPM}\\n',
  ],
  parse([name = '', architecture = '', version, sourceFile = '']) {
    if (!version) return undefined;
    const [, sourceName = name, sourceVersion = version] =
      /^(.+)-([^-]+-[^-]+)\.(?:no)?src\.rpm$/.exec(sourceFile) ?? [];
    const source = { name: sourceName, version: sourceVersion };
    return { scheme: 'rpm', name, architecture, version, source, isComplete: true };
  },
};

export const packageDatabases: readonly PackageDatabase[] = [dpkg, rpm];

const queryMsMax = 30_000;

/** Returns no packages if the host lacks this database, or the program that reads it. */
export async function listPackages(
  { scheme, folder, query, parse }: PackageDatabase,
  { root, env, signal }: SystemContext,
): Promise<QueryResult<InstalledPackage[]>> {
  // rpm would create a database in an empty folder.
  if ((await listFolder(root, folder)).length === 0) return { value: [] };
  const limits = { timeoutMs: queryMsMax, outputBytesMax: listBytesMax };
  const words = query(await resolveInRoot(root, folder));
  const end = await runProgram(words, { ...limits, env, signal });
  if (end.kind === 'missing') return { value: [] };
  if (end.code !== 0) return { fault: `cannot read the ${scheme} database: ${failureOf(end)}` };
  return { value: end.output.split('\n').flatMap((line) => parse(line.split(' ')) ?? []) };
}
