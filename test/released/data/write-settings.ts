/** Writes what people who change settings leave: imported documents, a schema, changes with authors, and erased values. */
import assert from 'node:assert/strict';
import { write } from '../../support/processes/installed-package.ts';
import { lockstep, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { releasedCommand as command, released } from './latest.ts';
import { documents, erased, nestedDocument, typedDocuments, users } from './stored-values.ts';

const { Auth, Client, CompactedError, KeyHistory } = released.client;

/** With these flags, the member soon moves earlier values to the archive. */
export const compactsSoon = [
  '--auto-compaction-mode',
  'revision',
  '--auto-compaction-revisions',
  '3',
];

const schema = {
  properties: {
    db: {
      properties: { host: { type: 'string', format: 'hostname' }, port: { type: 'integer' } },
      required: ['host', 'port'],
      additionalProperties: false,
    },
  },
};

/** Since 1.2, a schema sees a name with a slash as one property. */
const nestedSchema = { properties: { 'mail/port': { type: 'integer' } }, required: ['mail/port'] };

/** One part of the archive is in a snapshot, and the other part only in the log. */
export async function writeSettings(endpoints: string): Promise<void> {
  await addUsers(endpoints);
  const directory = temporaryDirectory();
  const as = async (name: keyof typeof users, ...args: string[]): Promise<void> => {
    const login = ['--user', `${name}:${users[name]}`, '--endpoints', endpoints];
    const { code, stderr } = await lockstep([...args, ...login], { command, directory });
    assert.equal(code, 0, stderr);
  };
  for (const [prefix, { file, text }] of Object.entries(documents)) {
    write(directory, { [file]: text });
    await as('root', 'import', file, prefix, '--yes');
  }
  write(directory, { 'schema.json': JSON.stringify(schema) });
  await as('root', 'schema', 'set', 'app/', 'schema.json');

  await using client = new Client({ endpoints, auth: { name: 'root', password: users.root } });
  for (const [prefix, { file, text, changes }] of Object.entries(typedDocuments)) {
    write(directory, { [file]: text });
    await as('root', 'import', file, prefix, '--yes');
    for (const [name, value] of Object.entries(changes)) await client.put(prefix + name, value);
  }
  write(directory, {
    'outer.json': nestedDocument.outer,
    'inner.yaml': nestedDocument.inner,
    'nested-schema.json': JSON.stringify(nestedSchema),
  });
  await as('root', 'import', 'outer.json', 'nested/', '--schema', 'nested-schema.json', '--yes');
  await as('root', 'import', 'inner.yaml', 'nested/db/', '--merge', '--yes');
  await as('root', 'copy', 'nested/', 'copied/', '--yes');
  const erase = async (key: string): Promise<void> => {
    await client.put(key, erased.value);
    await client.put(key, 'a new password');
    await new KeyHistory(client).erase(key);
  };
  const archive = async (): Promise<void> => {
    const { revision } = (await client.range('app/version')).header;
    for (let count = 0; count < 5; count++) await client.put('later', String(count));
    const isCompacted = () =>
      client.range('app/version', { revision }).then(
        () => false,
        (error) => error instanceof CompactedError,
      );
    await until('the changes are in the archive', isCompacted);
  };
  await as('writer', 'put', 'app/db/port', '5433');
  await as('writer', 'put', 'app/trial', 'deleted before the snapshot');
  await as('root', 'del', 'app/trial');
  await archive();
  await erase(erased.key);
  // Fills a log segment, which causes a snapshot.
  await client.put('large', 'large value '.repeat(20_000));
  await as('writer', 'put', 'app/db/port', '5434');
  await as('root', 'put', 'app/db/host', 'db-2');
  await as('root', 'put', 'app/db/port', '5435');
  await archive();
  await as('writer', 'put', 'app/db/port', '5440');
}

async function addUsers(endpoints: string): Promise<void> {
  await using client = new Client({ endpoints });
  const auth = new Auth(client);
  await auth.addUser('root', users.root);
  await auth.grantRole('root', 'root');
  await auth.addUser('writer', users.writer);
  await auth.addRole('writing');
  await auth.grantPermission('writing', 'readwrite', { prefix: 'app/' });
  await auth.grantRole('writer', 'writing');
  await auth.enable();
}
