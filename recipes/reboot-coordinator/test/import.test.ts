import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Operator } from '@lockstep/reboot-coordinator';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';

describe('Operator.importHolders', () => {
  const member = new MemberWithCli();

  test('returns the same result as previewImport, and keeps existing records', async () => {
    const operator = new Operator(member.client, { by: 'ann' });
    // More holders than fit in one transaction.
    const holders = Array.from({ length: 45 }, (_, at) => ({ id: `web-${at}` }));
    const ids = holders.map(({ id }) => id);
    const what = { group: 'web', max: 0, from: 'locksmith', holders };
    const planned = await operator.previewImport(what);
    assert.deepEqual(planned, { isDeclared: true, isPaused: true, imported: ids, known: [] });
    assert.deepEqual((await operator.status()).groups, [], 'a preview writes nothing');
    assert.deepEqual(await operator.importHolders(what), planned);
    const again = { isDeclared: false, isPaused: false, imported: [], known: ids };
    assert.deepEqual(await operator.previewImport(what), again);
    assert.deepEqual(await operator.importHolders(what), again);
  });
});
