/** Imports, live documents and folder schemas. etcd has none of them, so each has a floor. */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { scratchDirectory } from '../processes.ts';
import { counted, type Operation, type Stage } from './stage.ts';
import { repeatedly, type Subject } from './subject.ts';

const schema = z.record(z.string(), z.record(z.string(), z.string().or(z.number())));
const section = { type: 'object', additionalProperties: { type: ['string', 'number'] } };

/** Gives each write a new value or key. */
let serial = 0;

export async function timeSettings(stage: Stage): Promise<void> {
  const directory = scratchDirectory(tmpdir());
  const write = (name: string, content: object): string => {
    writeFileSync(join(directory, name), JSON.stringify(content));
    return join(directory, name);
  };
  const schemaFile = write('schema.json', { additionalProperties: section });
  for (const count of [10, 10_000]) {
    const [folder, keys] = [`settings${count}/`, counted(count, 'keys')];
    const file = write('settings.json', documentWith(count));
    for (const subject of stage.locksteps) await subject.cli(['import', file, folder, '--yes']);
    const get = { name: '`get --prefix`', run: (one) => one.cli(['get', folder, '--prefix']) };
    const importing: Operation = (one) => one.cli(['import', file, `new${serial++}/`, '--yes']);
    await stage.row(`import, ${keys}`, 'CLI', importing, get);
    await stage.row(`export, ${keys}`, 'CLI', (one) => one.cli(['export', folder]), get);
    await timeDocument(stage, folder, keys, directory);
    for (const subject of stage.locksteps) await subject.cli(['schema', 'set', folder, schemaFile]);
    const put = (key: string): Operation => {
      return ({ client }) => repeatedly(() => client.put(key, String(serial++)));
    };
    await stage.row(`put under a folder schema, ${keys}`, 'library', put(`${folder}s0/f1`), {
      name: 'a plain put',
      run: put('plain'),
    });
  }
}

async function timeDocument(stage: Stage, folder: string, keys: string, directory: string) {
  const open = ({ library, client }: Subject, options = {}) =>
    library.LiveDocument.open(client, folder, options);
  await stage.row(
    `LiveDocument.open, ${keys}`,
    'library',
    (subject) => repeatedly(async () => (await open(subject)).close()),
    { name: 'a range', run: ({ client }) => repeatedly(() => client.range({ prefix: folder })) },
  );
  const changeValue = ({ client }: Subject) => client.put(`${folder}s0/f1`, String(serial++));
  const toggleKey = async ({ client }: Subject) => {
    const key = `${folder}s0/added`;
    if ((await client.delete(key)).deleted === 0) await client.put(key, '1');
  };
  const untilChanged = (change: typeof toggleKey, options = (): object => ({})): Operation => {
    return async (subject) => {
      await using document = await open(subject, options());
      let changed = Promise.withResolvers<void>();
      document.onChange(() => changed.resolve());
      const ms = await repeatedly(() => {
        changed = Promise.withResolvers();
        return Promise.all([changed.promise, change(subject)]);
      });
      await subject.client.delete(`${folder}s0/added`);
      return ms;
    };
  };
  const event: Operation = async (subject) => {
    const watch = subject.client.watch({ prefix: folder });
    await watch.ready();
    const events = watch[Symbol.asyncIterator]();
    const ms = await repeatedly(() => Promise.all([events.next(), changeValue(subject)]));
    watch.close();
    return ms;
  };
  const withFile = () => ({ schema, cacheFile: join(directory, `cache-${serial++}`) });
  const changes = {
    'a changed value': untilChanged(changeValue),
    'a changed value, with a schema and a cache file': untilChanged(changeValue, withFile),
    'an added or removed key': untilChanged(toggleKey),
  };
  for (const [name, run] of Object.entries(changes))
    await stage.row(`onChange for ${name}, ${keys}`, 'library', run, {
      name: 'an event',
      run: event,
    });
}

/** Returns sections of ten fields each. */
function documentWith(keys: number): object {
  const objectOf = (length: number, entry: (at: number) => [string, unknown]) =>
    Object.fromEntries(Array.from({ length }, (_, at) => entry(at)));
  return objectOf(keys / 10, (number) => [
    `s${number}`,
    objectOf(10, (at) => [`f${at}`, at % 2 === 0 ? `text ${number}-${at}` : number + at]),
  ]);
}
