/** Tests that this version keeps the documents, schemas and history of settings that a released version stored. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Client, KeyHistory } from '@lockstep/client';
import {
  command,
  compareAnswers,
  expectedOf,
  restoreStored,
  startStored,
  storedDirectory,
  temporaryDirectory,
  tokenOfRoot,
} from './data/stored-member.ts';
import { documents, erased, nestedDocument, users } from './data/stored-values.ts';
import { releasesSince } from './releases.ts';

for (const release of releasesSince('1.0.0')) {
  describe(`settings of ${release}`, () => {
    const { answers } = expectedOf(release, 'settings');

    test('commands print the released history, authors and schemas of a data directory and of a snapshot', async (t) => {
      const restored = await restoreStored(t, release, 'settings-snapshot');
      for (const dataDir of [storedDirectory(t, release, 'settings'), restored.dataDir]) {
        await using member = await startStored(dataDir);
        const token = await tokenOfRoot(member.clientAddress);
        const changing = dataDir === restored.dataDir ? [/: header\.(clusterId|memberId)$/] : [];
        assert.deepEqual(await compareAnswers(member, answers, { token, changing }), []);
      }
    });

    test('imported documents keep their order and types', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'settings'));
      const token = await tokenOfRoot(member.clientAddress);
      for (const [prefix, { content }] of Object.entries(documents)) {
        const file = join(temporaryDirectory(t), 'copy.json');
        const args = ['files', prefix, file, '--format', 'json', '--once', '--token', token];
        const { exitCode, stderr } = await command(member.clientAddress, ...args);
        assert.equal(exitCode, 0, stderr);
        assert.equal(
          JSON.stringify(JSON.parse(readFileSync(file, 'utf8'))),
          JSON.stringify(content),
        );
      }
    });

    test('the stored schema refuses a wrong value, and a new change continues the archived history', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'settings'));
      const auth = { name: 'writer', password: users.writer };
      await using client = new Client({ endpoints: member.clientAddress, auth });
      await assert.rejects(client.put('app/db/port', 'many'), { code: 'schema_violation' });
      await client.put('app/db/port', '5441');
      await assert.rejects(client.get('app/db/port', { revision: 2 }), { code: 'compacted' });
      const { events } = await new KeyHistory(client).changes('app/db/port');
      assert.deepEqual(events.map(({ kv }) => `${kv.value} ${kv.author}`).toReversed(), [
        '5432 root',
        '5433 writer',
        '5434 writer',
        '5435 root',
        '5440 writer',
        '5441 writer',
      ]);
    });
  });
}

for (const release of releasesSince('1.1.0')) {
  describe(`settings of ${release}`, () => {
    test('values of imported folders keep their types, also after a change to digits', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'settings'));
      const token = await tokenOfRoot(member.clientAddress);
      const exported = async (prefix: string, format: string): Promise<string> => {
        const file = join(temporaryDirectory(t), 'copy');
        const args = [
          'export',
          prefix,
          file,
          '--format',
          format,
          '--output',
          'simple',
          '--token',
          token,
        ];
        const { exitCode, stderr } = await command(member.clientAddress, ...args);
        assert.equal(exitCode, 0, stderr);
        return readFileSync(file, 'utf8');
      };
      assert.equal(
        await exported('typed/yaml/', 'yaml'),
        'mode: 0644\nquoted: "0644"\nanswer: no\npin: "1234"\nport: 8080\n',
      );
      const env = JSON.parse(await exported('typed/env/', 'json'));
      assert.deepEqual(env, { TOKEN: '42', WORKERS: '4' });
    });

    test('an erased value stays erased in a data directory and in a snapshot', async (t) => {
      const restored = await restoreStored(t, release, 'settings-snapshot');
      for (const dataDir of [storedDirectory(t, release, 'settings'), restored.dataDir]) {
        await using member = await startStored(dataDir);
        const auth = { name: 'root', password: users.root };
        await using client = new Client({ endpoints: member.clientAddress, auth });
        const { events } = await new KeyHistory(client).changes(erased.key);
        assert.deepEqual(
          events.map(({ kv }) => kv.value),
          ['a new password'],
        );
      }
    });

    const version = releasesSince('1.3.0').includes(release) ? 7 : 6;
    test(`the data has cluster version ${version}, so a member that is held below it refuses it`, async (t) => {
      const starting = startStored(storedDirectory(t, release, 'settings'), {
        name: 'a',
        clusterVersionMax: version - 1,
      });
      await assert.rejects(
        starting.then((member) => member.close()),
        new RegExp(`is at version ${version}`),
      );
    });
  });
}

for (const release of releasesSince('1.2.0')) {
  describe(`settings of ${release}`, () => {
    test('a document that was imported inside another keeps its types and order, and so does a copy', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'settings'));
      const token = await tokenOfRoot(member.clientAddress);
      for (const prefix of ['nested/', 'copied/']) {
        const file = join(temporaryDirectory(t), 'copy.json');
        const args = ['files', prefix, file, '--format', 'json', '--once', '--token', token];
        const { exitCode, stderr } = await command(member.clientAddress, ...args);
        assert.equal(exitCode, 0, stderr);
        assert.equal(
          JSON.stringify(JSON.parse(readFileSync(file, 'utf8'))),
          JSON.stringify(nestedDocument.content),
        );
      }
    });

    test('a schema that came with an import sees a name with a slash as one property', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'settings'));
      const auth = { name: 'root', password: users.root };
      await using client = new Client({ endpoints: member.clientAddress, auth });
      await assert.rejects(client.put('nested/mail/port', 'many'), { code: 'schema_violation' });
      await client.put('nested/mail/port', '587');
    });
  });
}
