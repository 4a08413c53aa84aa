import { readFileSync } from 'node:fs';
import { documentText } from '../system/etcd/compatibility/document.ts';
import { commandsPage } from './commands.ts';
import { errorsPage } from './errors.ts';
import { libraryPages } from './libraries.ts';
import { logEventsPage, metricsPage } from './metrics.ts';
import { settingsPage } from './settings.ts';
import { warningsPage } from './warnings.ts';

export const folder = 'docs/reference';

const notice = '*This page is generated from the code by `npm run generate:reference`.*';

/** The pages of the manual that are generated from the code, by file name. */
export async function referencePages(): Promise<ReadonlyMap<string, string>> {
  const clientErrors = readFileSync(
    new URL('../../client/src/errors/errors.ts', import.meta.url),
    'utf8',
  );
  const pages: [string, string][] = [
    ['commands.md', await commandsPage()],
    ['settings.md', settingsPage()],
    ['metrics.md', metricsPage()],
    ['log-events.md', logEventsPage()],
    ['errors.md', await errorsPage(clientErrors)],
    ['warnings.md', warningsPage()],
    ['etcd-compatibility.md', documentText()],
    ...libraryPages(),
  ];
  return new Map(pages.map(([name, text]) => [name, text.replace('\n\n', `\n\n${notice}\n\n`)]));
}
