import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lockstep } from '../../test/support/command.ts';
import { FakeMember } from '../../test/support/members/fake-member.ts';
import { useDnsServer } from '../../test/support/network/dns-server.ts';

test('commands find the members by --discovery-srv or its variable', async (t) => {
  const member = await FakeMember.start();
  t.after(() => member.stop());
  member.put('a', '1');
  const [, port] = member.address.split(':');
  await useDnsServer(t, {
    '_etcd-client._tcp.example.com': [`localhost:${port}`],
    '_etcd-client-blue._tcp.example.com': [`localhost:${port}`],
  });
  const output = async (args: readonly string[], env = {}): Promise<string> => {
    const { stdout, stderr } = await lockstep(args, { env });
    return `${stdout}${stderr}`;
  };
  const variable = { LOCKSTEP_DISCOVERY_SRV: 'example.com' };
  const flags = ['--discovery-srv', 'example.com'];
  assert.equal(await output(['get', 'a', ...flags]), 'a\n1\n');
  assert.equal(await output(['get', 'a', ...flags, '--discovery-srv-name', 'blue']), 'a\n1\n');
  assert.equal(await output(['get', 'a'], variable), 'a\n1\n');
  assert.equal(
    await output(['get', 'a'], { ...variable, LOCKSTEP_ENDPOINTS: member.address }),
    'a\n1\n',
  );
  assert.match(await output(['endpoint', 'health'], variable), /^127\.0\.0\.1:\d+ is healthy/);
  assert.match(await output(['get', 'a', ...flags, '--endpoints', 'b']), /cannot be used together/);
  assert.match(
    await output(['get', 'a', '--discovery-srv', 'example.org', '--timeout', '300ms']),
    /no member is responding at srv:\/\/example\.org: .*\n.*no SRV record found for _etcd-client\._tcp\.example\.org/,
  );
});

test('serve has its own meaning of --discovery-srv', async () => {
  const { stdout, stderr } = await lockstep([
    ...['serve', '--check', '--data-dir', 'no-such-directory'],
    ...['--discovery-srv', 'example.com', '--discovery-srv-name=blue'],
  ]);
  assert.equal(stderr, '');
  assert.match(stdout.toString(), /discover its cluster through the DNS records for example\.com/);
  const help = (await lockstep(['serve', '--help'])).stdout.toString();
  assert.equal(help.match(/--discovery-srv /g)?.length, 1);
});
