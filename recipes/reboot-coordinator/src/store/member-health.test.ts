import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { FakeMember } from '../../../../test/support/fake-member.ts';
import { memberFaultOf } from './member-health.ts';

test('memberFaultOf does not take one member for all that advertise its address', async (t) => {
  const member = await FakeMember.start({ memberId: '1' });
  t.after(() => member.stop());
  const client = new Client({ endpoints: [member.address] });
  t.after(() => client.close());
  member.memberAddresses = [member.address, member.address, member.address];
  assert.match(
    (await memberFaultOf(client)) ?? '',
    /^member m2 cannot be checked because another member responds at its client address/,
  );
});
