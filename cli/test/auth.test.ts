import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type CommandOptions, lockstep, type Outcome } from '../../test/support/command.ts';
import { openApis } from '../../test/support/members/apis.ts';
import { enforcePermissions, openSecuredApis } from '../../test/support/members/secured-apis.ts';
import { assertEnds, assertPrints } from './support/outcomes.ts';

type At = (line: string, options?: CommandOptions) => Promise<Outcome>;

async function start(t: TestContext): Promise<At> {
  const { apis } = await openApis(t);
  return (line, { env = {}, ...options } = {}) =>
    lockstep(line.split(' '), {
      ...options,
      env: { LOCKSTEP_ENDPOINTS: apis.address, ...env },
    });
}

const disabled =
  'lockstep: authentication is not enabled: every client has full access until you run "lockstep auth enable"\n';

function assertWarns({ stdout, stderr, exitCode }: Outcome, printed: string): void {
  assert.deepEqual([stdout.toString(), stderr, exitCode], [printed, disabled, 0]);
}

test('a login warns once while authentication is not enabled', async (t) => {
  const at = await start(t);
  await at('user add root:secret');
  await at('role add ops');
  const root = '--user root:secret';
  assertWarns(await at(`put a 1 ${root}`), 'OK\n');
  assertWarns(await at(`role grant-permission ops read a ${root}`), 'Role ops updated\n');
  assertPrints(await at(`auth enable ${root}`), 'Authentication Enabled\n');
  assertPrints(await at(`put a 1 ${root}`), 'OK\n');
});

test('auth, user and role commands have the same output as etcdctl', async (t) => {
  const at = await start(t);
  assertPrints(await at('auth status'), 'Authentication Status: false\nAuthRevision: 1\n');
  assertEnds(await at('auth enable'), 1, /root user does not exist\n {2}create it with "/);
  assertPrints(await at('user add root', { input: 'secret\nmore' }), 'User root created\n');
  assertPrints(await at('user add ada:a:b'), 'User ada created\n');
  assertPrints(await at('user add system:node --no-password'), 'User system:node created\n');
  await at('user delete system:node');
  assertPrints(await at('user add cert --no-password'), 'User cert created\n');
  assertPrints(await at('role add ops'), 'Role ops created\n');
  for (const grant of ['read config/ --prefix', 'readwrite a', 'write b d']) {
    assertWarns(await at(`role grant-permission ops ${grant}`), 'Role ops updated\n');
  }
  assertPrints(
    await at('role get ops'),
    'Role ops\nKV Read:\n\ta\n\t[config/, config0)\nKV Write:\n\ta\n\t[b, d)\n',
  );
  assertWarns(await at('user grant-role ada ops'), 'Role ops is granted to user ada\n');
  assertPrints(await at('user get ada'), 'User: ada\nRoles: ops\n');
  assertPrints(await at('auth enable'), 'Authentication Enabled\n');

  assertEnds(
    await at('get a'),
    1,
    /user name is empty\n {2}authentication is enabled: log in with --user/,
  );
  assertPrints(await at('--user ada:a:b put a 1'), 'OK\n');
  const env = { LOCKSTEP_USER: 'ada', LOCKSTEP_PASSWORD: 'a:b' };
  assertPrints(await at('get a --print-value-only', { env }), '1\n');
  assertEnds(
    await at('get b', { env }),
    1,
    /permission denied; .* permission to read "b"\n {2}run "lockstep user get NAME"/,
  );
  assertPrints(await at('user list --user root:secret', { env }), 'ada\ncert\nroot\n');
  assertPrints(await at('role list --user root:secret'), 'ops\nroot\n');
  assertPrints(await at('user get ada -w json', { env }), '{"name":"ada","roles":["ops"]}\n');

  const root = { env: { LOCKSTEP_USER: 'root:secret' } };
  assertPrints(await at('role revoke-permission ops a', root), 'Role ops updated\n');
  assertEnds(
    await at('role revoke-permission ops a', root),
    1,
    /not granted to the role\n {2}the keys must exactly match .*"lock/,
  );
  assertEnds(await at('user delete root', root), 1, /invalid auth management/);
  assertPrints(await at('user revoke-role ada ops', root), 'Role ops is revoked from user ada\n');
  assertPrints(await at('user passwd ada', { ...root, input: 'new' }), 'Password updated\n');
  assertEnds(await at('get a', { env }), 1, /invalid user ID or password\n {2}the username or/);
  assertPrints(await at('role delete ops', root), 'Role ops deleted\n');
  assertPrints(await at('user delete ada', root), 'User ada deleted\n');
  assertPrints(await at('auth disable', root), 'Authentication Disabled\n');
  assertEnds(await at('get nothing'), 0, /^$/);
});

test('missing credentials and conflicting options are refused before a request is sent', async (t) => {
  const at = await start(t);
  for (const [line, stderr, env] of [
    ['get a --user ada', /no password given for ada: set LOCKSTEP_PASSWORD/, {}],
    ['get a --user :x', /--user is missing a name/, {}],
    ['get a --user ada:a --token t', /--token and --user cannot be used together/, {}],
    ['get a', /no password given for ada/, { LOCKSTEP_USER: 'ada' }],
    ['user add ada', /no password given for ada: use --new-user-password, or pass/, {}],
    [
      'user add ada --new-user-password a --no-password',
      /--no-password and a password cannot be used together/,
      {},
    ],
    [
      'role grant-permission ops execute a',
      /unknown permission "execute"; valid permissions are read, wri/,
      {},
    ],
    ['role grant-permission ops read a b --prefix', /a range end and --prefix cannot/, {}],
  ] as const) {
    const outcome = await at(line, { env });
    assertEnds(outcome, 1, stderr);
  }
});

test('no command prints a password', async (t) => {
  const at = await start(t);
  await at('user add root --new-user-password hush-hush');
  await at('auth enable');
  for (const line of [
    'get a --user root:hush-hush -w json',
    'get a --user ada:hush-hush',
    'user add eve:hush-hush --user root:hush-hush',
    'put --user root:hush-hush',
    'user passwd nobody --new-user-password hush-hush --user root:hush-hush',
  ]) {
    const { stdout, stderr } = await at(line);
    assert.ok(!`${stdout}${stderr}`.includes('hush'), line);
  }
});

test('health succeeds for a user without permissions', async (t) => {
  const { apis, store } = await openApis(t);
  enforcePermissions(store);
  const passwordHash = 'hash of eve';
  store.changePermissions({ action: 'userAdd', name: 'eve', passwordHash, noPassword: false });
  const env = { LOCKSTEP_ENDPOINTS: apis.address, LOCKSTEP_USER: 'eve:eve' };
  const health = () => lockstep(['health', '--timeout', '300ms'], { env });
  const { stdout, exitCode } = await health();
  assert.match(stdout.toString(), /is healthy: a linearizable read took/);
  assert.equal(exitCode, 0);
  const anonymous = await lockstep(['health'], { env: { ...env, LOCKSTEP_USER: '' } });
  assert.match(
    anonymous.stdout.toString(),
    /unhealthy: .*is empty; authentication is enabled: log in/,
  );
  const { memberId } = store.status();
  store.raise({ memberId, alarm: 'corrupt' });
  assert.match((await health()).stdout.toString(), /is unhealthy: .*corrupt/);
});

test('an authorization error without --user explains that the client certificate determines the user', async (t) => {
  const { apis, authority, certificate } = await openSecuredApis(t);
  const env = {
    LOCKSTEP_ENDPOINTS: apis.address,
    LOCKSTEP_CACERT: authority.caFile,
    LOCKSTEP_CERT: certificate.certFile,
    LOCKSTEP_KEY: certificate.keyFile,
  };
  const hint = /\n {2}without --user, the client certificate's common name is used as the username/;
  for (const line of ['get a', 'alarm disarm', 'lock nightly -- true']) {
    assert.match((await lockstep(line.split(' '), { env })).stderr, hint, line);
  }
  const named = await lockstep(['user', 'get', 'eve', '--user', 'root:root'], { env });
  assertEnds(
    named,
    1,
    /user name not found\n {2}run "lockstep user list" to see the existing users\n$/,
  );
});

test('an empty password, as from an unset variable, is refused', async () => {
  for (const words of [
    ['passwd', 'root'],
    ['add', 'ada:'],
    ['add', 'ada', '--new-user-password', ''],
  ]) {
    const { exitCode, stderr } = await lockstep(['user', ...words, '--endpoints', '127.0.0.1:1'], {
      input: '\n',
    });
    assert.equal(exitCode, 1);
    assert.match(stderr, /password for \w+ is empty/);
  }
});

test('grant-permission from an empty key needs --yes or a confirmation', async (t) => {
  const at = await start(t);
  await at('role add ops');
  const granted = async (): Promise<number> =>
    JSON.parse((await at('role get ops --output json')).stdout.toString()).permissions.length;
  // Each double space is an empty argument.
  const grant = 'role grant-permission ops read  ';
  for (const rest of ['--prefix', '--from-key'])
    assertEnds(await at(grant + rest), 1, /nothing was granted: .* all keys.*add --yes/);
  const terminal = { inputIsTerminal: true, columns: 80 };
  const declined = await at(`${grant}--prefix`, { ...terminal, input: 'n\n' });
  assert.match(declined.stderr, /Grant read access to all keys\? .*nothing was granted/s);
  assert.deepEqual([declined.exitCode, await granted()], [1, 0]);

  assert.equal((await at(`${grant}--prefix`, { ...terminal, input: 'y\n' })).exitCode, 0);
  assert.equal(await granted(), 1);
  assertWarns(await at(`${grant}--from-key --yes`), 'Role ops updated\n');
  assertWarns(await at('role grant-permission ops read x --from-key'), 'Role ops updated\n');
  assert.equal(await granted(), 2);
});
