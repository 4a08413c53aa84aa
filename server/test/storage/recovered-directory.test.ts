import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { recoverMember } from '@lockstep/server/backup';
import {
  everything,
  savedState,
  segmentBytes,
  withMember,
} from '../../../test/support/members/saved-state.ts';
import { killAtEachChange } from '../support/crash-points.ts';

test('the next recovery reverts an interrupted one, and changes nothing else without confirmation', async (t) => {
  const { directory, dataDir, revision } = await savedState(t);
  const [place, copy] = [join(directory, 'place'), join(directory, 'copy')];
  const recovery = (confirmed: boolean) =>
    recoverMember({ dataDir: place, confirmed, segmentBytes });
  const renew = (from: string, to: string) => {
    rmSync(to, { recursive: true, force: true });
    cpSync(from, to, { recursive: true, filter: (path) => !path.includes('lock.') });
  };
  const refused: number[] = [];
  const cuts = await killAtEachChange(
    () => renew(dataDir, place),
    () => recovery(true),
    async (cut) => {
      const at = `cut off at change ${cut}`;
      renew(place, copy);
      const started = await withMember(copy, everything).catch((error: Error) => error);
      if (started instanceof Error) {
        assert.match(
          started.message,
          /recovery .* was interrupted.*run "lockstep member recover --data-dir DIR" or the restore again/,
          at,
        );
        refused.push(cut);
      } else assert.equal(started.kvs.length, 3, at);
      renew(place, copy);
      await killAtEachChange(
        () => renew(copy, place),
        () => recovery(false),
        async (again) => {
          const { keys } = await recovery(false);
          assert.equal(keys, 3, `${at}, and undoing it at change ${again}`);
        },
      );
      renew(copy, place);
      const { name, oldMembers, keys, clusterId, ...looked } = await recovery(false);
      const expected = { name: 'default', oldMembers: ['default'], keys: 3, clusterId: undefined };
      assert.deepEqual({ name, oldMembers, keys, clusterId }, expected, at);
      assert.equal(looked.revision, revision, at);
      assert.equal(existsSync(join(place, 'old', 'identity.json')), false, at);
      assert.equal((await withMember(place, everything)).header.clusterId, looked.oldClusterId, at);
    },
  );
  assert.ok(cuts > 6 && refused.length > 3, `${cuts} cuts, refused after ${refused}`);
  const after = await withMember(place, everything);
  assert.equal(after.kvs.length, 3);
  assert.ok(after.header.revision > revision);
  const identityIn = (name: string) => readFileSync(join(place, name, 'identity.json'), 'utf8');
  const identities = ['.', 'old'].map(identityIn);
  await recovery(true);
  assert.deepEqual(['old', 'old-1'].map(identityIn), identities, 'a second recovery keeps both');
});

test('recovery refuses an empty directory', async (t) => {
  const { directory } = await savedState(t);
  const dataDir = join(directory, 'empty');
  mkdirSync(dataDir);
  await assert.rejects(
    recoverMember({ dataDir, confirmed: true }),
    /is not a member's data directory/,
  );
});
