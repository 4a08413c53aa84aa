/** Tests that this version keeps the documents, schemas and history of settings that a released version stored. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Client, KeyHistory } from '@lockstep/client';
import { releasesSince } from './command.ts';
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
import { documents, users } from './data/stored-values.ts';

for (const release of releasesSince('a5d7deb')) {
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
