import { join } from 'node:path';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';
import { released } from './latest.ts';
import { cachedDocuments } from './stored-values.ts';

const { Client } = released.client;
const { LiveDocument } = released.config;

/** Returns a directory with a `LiveDocument` cache file for each of {@link cachedDocuments}. */
export async function writeCacheFiles(endpoints: string): Promise<string> {
  const directory = temporaryDirectory();
  await using client = new Client({ endpoints });
  const { db, greeting, region } = cachedDocuments.intact;
  await client.put('app/db/host', db.host);
  await client.put('app/db/port', String(db.port));
  await client.put('app/greeting', greeting);
  await client.put('common/region', region);
  const open = (name: keyof typeof cachedDocuments) =>
    LiveDocument.open(client, 'app/', {
      defaults: 'common/',
      cacheFile: join(directory, `${name}.cache`),
    });

  await (await open('intact'))[Symbol.asyncDispose]();

  await using document = await open('emptied');
  await client.delete({ prefix: 'app/' });
  await until('the folder is empty', () => document.value.db === undefined);
  return directory;
}
