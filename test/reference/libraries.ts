/** The reference of the libraries, from the declarations of the build. */
import { basename } from 'node:path';
import { type DeclaredExport, readDeclarations } from '../released/surface/declarations.ts';
import { publicEntries } from '../released/surface/packages.ts';
import { LibraryLinks } from './library-links.ts';
import { LibraryPage } from './library-page.ts';
import { code, page, table } from './markdown.ts';

/** The entry points for applications, and what they are for. */
const libraries = {
  client: 'keys, watches, transactions, sessions and live configuration',
  locks: 'mutexes, read-write locks and semaphores',
  election: 'leader election and scheduled jobs',
  redis: 'fenced writes to Redis. Extra: `Mirror`',
  'reboot-coordinator': 'the reboot coordinator and agent',
  'reboot-coordinator/node': 'Linux host integration for the agent, and webhooks',
  server: 'embedding a member in your own process',
  'server/backup': 'restoring snapshots and recovering members',
  'server/testing': 'a test cluster that runs in virtual time',
  rendezvous: 'extras: groups, barriers and countdowns',
};

/** These come first on their pages, and each has an example. */
export const mainNames: Readonly<Record<string, readonly string[]>> = {
  client: ['Client', 'LiveDocument', 'Watch', 'TxnBuilder', 'LiveCache', 'Space', 'Session'],
  locks: ['Mutex', 'RwLock', 'Semaphore'],
  election: ['Election', 'PeriodicJob'],
  'server/testing': ['createTestCluster'],
};

/** Returns an index and a page for each library, by file name. */
export function libraryPages(): [string, string][] {
  const names = Object.keys(libraries);
  const fileOf = (name: string): string => `libraries/${name.replace('/', '-')}.md`;
  const rows = Object.entries(libraries).map(([name, use]) => [
    `[${code(`lockstep/${name}`)}](${fileOf(name)})`,
    use,
  ]);
  const index = page(
    '# Libraries',
    `These pages come from the same type declarations and doc comments that your editor shows. Entry points with ${code('internal')} in their path are not listed, because they may change in any release.`,
    table(['Import from', 'Use it for'], rows),
    `Everything the guides use can also be imported directly from ${code('lockstep')}, along with the errors that a service commonly handles, such as ${code('DeadlineError')} and ${code('ConflictError')}, and the types ${['ClientOptions', 'JobContext', 'Lock', 'Term', 'Transaction'].map(code).join(', ')}.`,
    '[Extras](../extras/README.md) continue to work but receive no new features.',
    `${code('lockstep/client/protocol')} exports the [wire protocol](protocol.md) types, in case you are writing your own client.`,
  );
  return readDeclarations(publicEntries(), (found, checker) => {
    const exportsOf = (name: string): readonly DeclaredExport[] => {
      const exports = found.get(`@lockstep/${name}`);
      if (exports === undefined) throw new Error(`${name} is not built: run "npm run build"`);
      // See packaging/client-entry.ts.
      return name === 'client' ? [...exports, ...exportsOf('config')] : exports;
    };
    const pages = new Map(names.map((name) => [basename(fileOf(name)), exportsOf(name)]));
    return [
      ['libraries.md', index],
      ...names.map((name): [string, string] => {
        const links = new LibraryLinks(basename(fileOf(name)), pages, checker);
        const text = new LibraryPage(links, checker).render(
          `lockstep/${name}`,
          mainNames[name] ?? [],
        );
        return [fileOf(name), text];
      }),
    ];
  });
}
