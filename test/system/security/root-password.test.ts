import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { lockstep, Program, temporaryDirectory } from '../../support/processes/processes.ts';
import {
  type MemberPlan,
  planMembers,
  serveArguments,
  startCluster,
} from '../../support/processes/real-cluster.ts';

test('with ETCD_ROOT_PASSWORD, the members of a new cluster enable authentication', async (t) => {
  const file = join(temporaryDirectory(), 'password');
  writeFileSync(file, 'secret\n');
  const plans = await planMembers(3);
  const start = async (plan: MemberPlan, variables: Record<string, string>): Promise<Program> => {
    const program = new Program(serveArguments(plan), { variables });
    t.after(() => program.kill('SIGKILL'));
    await program.said(/"event":"ready"/);
    return program;
  };
  const [first] = await Promise.all(
    plans.map((plan, at) =>
      start(plan, at === 0 ? { ETCD_ROOT_PASSWORD: 'secret' } : { ETCD_ROOT_PASSWORD_FILE: file }),
    ),
  );
  const endpoints = ['--endpoints', plans.map(({ clientAddress }) => clientAddress).join()];
  const root = ['--user', 'root:secret', ...endpoints];
  const put = ['put', 'a', '1'];
  assert.match((await lockstep([...put, ...endpoints])).stderr, /user name is empty/);
  assert.equal((await lockstep([...put, ...root])).code, 0);

  assert.equal((await lockstep(['auth', 'disable', ...root])).code, 0);
  assert.equal((await lockstep([...put, ...endpoints])).code, 0);
  const [plan] = plans;
  assert.ok(plan !== undefined && first !== undefined);
  first.kill('SIGTERM');
  await first.ended();
  const again = await start(plan, { ETCD_ROOT_PASSWORD: 'another' });
  assert.match(
    again.describe(),
    /ETCD_ROOT_PASSWORD has no effect on a store that is already in use/,
  );
  assert.equal((await lockstep([...put, ...endpoints])).code, 0, 'it stays disabled');
});

test('a used store without a root user does not start with a password that it would ignore', async (t) => {
  const member = (await startCluster(t, 1)).member(0);
  const endpoint = ['--endpoints', member.address];
  assert.equal((await lockstep(['put', 'a', '1', ...endpoint])).code, 0);
  await member.stop();
  const variables = { ETCD_ROOT_PASSWORD: 'secret' };
  const { code, stderr } = await lockstep(serveArguments(member.plan), { variables });
  assert.equal(code, 1);
  assert.match(stderr, /ETCD_ROOT_PASSWORD cannot protect .* "lockstep auth enable"/);
  await member.run();
  assert.equal((await lockstep(['get', 'a', ...endpoint])).stdout, 'a\n1\n');
});

test('a certificate for root replaces a forgotten password, also if clients use none', async (t) => {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const start = async (...more: readonly string[]): Promise<Program> => {
    const program = new Program([...serveArguments(plan), ...more]);
    t.after(() => program.kill('SIGKILL'));
    await program.said(/"event":"ready"/);
    return program;
  };
  const stop = async (program: Program): Promise<void> => {
    program.kill('SIGTERM');
    await program.ended();
  };
  const endpoint = ['--endpoints', plan.clientAddress];
  const usual = await start();
  await lockstep(['user', 'add', 'root', ...endpoint], { input: 'forgotten' });
  assert.equal((await lockstep(['auth', 'enable', ...endpoint])).code, 0);
  await stop(usual);

  const rescue = join(temporaryDirectory(), 'rescue');
  await lockstep(['certs', 'dev', '--dir', rescue, '--client', 'root']);
  const file = (name: string): string => join(rescue, name);
  const withCertificates = await start(
    ...['--cert-file', file('server.pem'), '--key-file', file('server-key.pem')],
    ...['--trusted-ca-file', file('ca.pem')],
  );
  const identity = ['--cert', file('client.pem'), '--key', file('client-key.pem')];
  const { code, stderr } = await lockstep(
    ['user', 'passwd', 'root', ...endpoint, '--cacert', file('ca.pem'), ...identity],
    { input: 'new' },
  );
  assert.equal(code, 0, stderr);
  await stop(withCertificates);

  await start();
  assert.equal((await lockstep(['put', 'a', '1', '--user', 'root:new', ...endpoint])).code, 0);
});

test('a password that bcrypt would truncate stops the member', async () => {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const variables = { ETCD_ROOT_PASSWORD: 'x'.repeat(73) };
  const { code, stderr } = await lockstep(serveArguments(plan), { variables });
  assert.equal(code, 1);
  assert.match(stderr, /the member stopped: .*the password is 73 bytes/);
});
