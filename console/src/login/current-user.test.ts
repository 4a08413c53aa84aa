import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { emptyBytes } from '@lockstep/client/internal/protocol';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';
import { CurrentUser } from './current-user.ts';

describe('the current user', () => {
  const member = new MemberWithCli();

  test('does not read the receipts of a gateway, although it has the permission', async () => {
    const auth = new Auth(member.client);
    await auth.addRole('app');
    for (const prefix of ['config/', Buffer.from('\xfflockstep/', 'latin1')])
      await auth.grantPermission('app', 'readwrite', { prefix });
    for (const name of ['root', 'app']) {
      await auth.addUser(name, 'secret');
      await auth.grantRole(name, name);
    }
    await auth.enable();
    const endpoints = member.env.LOCKSTEP_ENDPOINTS ?? '';
    await using client = new Client({ endpoints, auth: { name: 'app', password: 'secret' } });
    const user = new CurrentUser(client, 'app');
    await user.refresh();
    assert.deepEqual(user.rangesIn(emptyBytes), [{ from: 'config/', to: 'config0' }]);
  });
});
