/**
 * `lockstep reboot init` and `join`, with real members and agents. A mistake leaves nothing half
 * done.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { decodeToken } from '../../../cli/src/reboots/setup/join-token.ts';
import { localAccess } from '../../../cli/src/reboots/setup/local-credentials.ts';
import { agentUnit, memberUnit } from '../../../cli/src/setup/systemd-host.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { write } from '../../support/processes/installed-package.ts';
import { until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { assertRefused, filesOf, SetupHost } from '../support/setup-host.ts';

/** Serves as the webhook, and as the service of the hosts. */
async function startWeb(t: TestContext) {
  const texts: string[] = [];
  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString();
    if (request.url === '/hook') texts.push(JSON.parse(body).text);
    response.writeHead(['/hook', '/health'].includes(request.url ?? '') ? 200 : 404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  return { texts, port, url: `http://127.0.0.1:${port}` };
}

/** Runs a command with the login that a host has got. */
async function on(host: SetupHost, ...words: string[]) {
  const { exitCode, stdout, stderr } = await lockstep(words, {
    env: localAccess(host.paths)?.variables ?? {},
  });
  return { exitCode, output: stdout + stderr };
}

async function startFleet(t: TestContext) {
  const [web, first] = [await startWeb(t), new SetupHost(t, 'web-1')];
  const port = await freePortRun(2);
  const options = { notify: `${web.url}/hook`, address: `127.0.0.1:${port}` };
  const { token } = await first.init(options);
  await on(first, 'reboot', 'groups', 'set', 'web', '--soak', '1s');
  return { web, first, token, options };
}

describe('fleet setup', { concurrency: 3 }, () => {
  test('init makes a store with TLS and users, a group and the webhook, and can be repeated', async (t) => {
    const { web, first, token, options } = await startFleet(t);
    assert.deepEqual(web.texts, [
      'Test message: Lockstep will post fleet reboot notifications here',
    ]);
    const { output } = await on(first, 'reboot', 'groups', 'get', 'web');
    assert.match(output, /limit +1\n.*canary +group web, for 1h\n/s);
    const anonymous = ['get', 'a', '--endpoints', options.address, '--cacert', first.paths.ca];
    assert.match((await lockstep(anonymous)).stderr, /authentication is enabled/);
    const { admin, caKey, memberKey, rootPassword, token: tokenFile } = first.paths;
    for (const path of [admin, caKey, memberKey, rootPassword, tokenFile])
      assert.equal(statSync(path).mode & 0o777, 0o600, path);
    const files = filesOf(first);
    assert.equal((await first.init(options)).token, token);
    assert.equal((await first.init({})).token, token);
    assert.deepEqual([filesOf(first), web.texts.length], [files, 1]);
    assert.equal((await on(first, 'reboot', 'groups', 'get', 'web')).output, output);
  });

  test('init selects incidents for a new fleet, and keeps the setting of an existing one', async (t) => {
    const { first } = await startFleet(t);
    const policy = async () =>
      (await on(first, 'reboot', 'fleet', 'get', '--output', 'json')).output;
    assert.match(await policy(), /incidents/);
    await on(first, 'reboot', 'fleet', 'set', '--notify-on', 'all');
    await first.init({ group: 'db' });
    assert.doesNotMatch(await policy(), /incidents/);
  });

  test('a host joins, and its agent sends messages but cannot change policies or other keys', async (t) => {
    const { web, first, token } = await startFleet(t);
    const host = new SetupHost(t, 'web-2');
    const { json } = await host.join('-', host.pretence, `${token}\n`);
    assert.match(JSON.stringify(json), /"isUp":true,"isChanged":true/);
    assert.match(readFileSync(host.paths.agent, 'utf8'), /--group web --no-store-commands/);
    const forbidden = [
      ['reboot', 'groups', 'set', 'web', '--limit', '9', '--yes'],
      ['reboot', 'fleet', 'set', '--limit', '9', '--yes'],
      ['reboot', 'fleet', 'set', '--no-notify'],
      ['get', 'rebooted'],
      ['user', 'list'],
    ];
    for (const words of forbidden)
      assert.match((await on(host, ...words)).output, /permission/, words.join(' '));
    await on(first, 'reboot', 'fleet', 'set', '--notify-on', 'all');
    await on(first, 'reboot', 'now', 'web-2');
    const describe = () => host.services.get(agentUnit)?.describe() ?? '';
    await until('the host reboots', () => statSync(host.path('went')), { describe });
    await host.stop(agentUnit);
    write(host.root, { 'boot-id': 'boot-2' });
    await host.run('systemctl', 'restart', agentUnit);
    await until('the webhook hears', () => /back in service/.test(web.texts.join()), { describe });
    assert.doesNotMatch(
      describe(),
      new RegExp(`${decodeToken(token)?.login?.password}|have permission`),
    );
  });

  test('init keeps the token out of the arguments of join, and refuses a host of another fleet', async (t) => {
    const { first, token, options } = await startFleet(t);
    assert.ok(
      String((await first.init({})).text).includes(`echo ${token} | lockstep reboot join - `),
    );
    const host = new SetupHost(t, 'web-2');
    await host.join(token, host.pretence);
    const other = { ...options, address: `127.0.0.1:${await freePortRun(2)}` };
    await assertRefused(host, () => host.init(other), /belongs to the fleet at 127/);
  });

  test('init and join succeed before the balancer is changed, and say what is missing', async (t) => {
    const { web, first, token } = await startFleet(t);
    const ports = await freePortRun(2);
    const page = `http://127.0.0.1:${ports}/`;
    const { text: steps, warnings } = await first.init({ balancer: [page] });
    assert.match(
      String(steps),
      RegExp(`option redispatch.*bind 127.0.0.1:${ports},.*show-legends`),
    );
    assert.match(String(warnings), RegExp(`cannot read ${page}: connect ECONNREFUSED`));
    const host = new SetupHost(t, 'web-2');
    const serves = [...host.pretence, '--serves', `${web.url}/health`];
    const { text } = await host.join(token, [...serves, '--agent-check', `${ports + 1}`]);
    assert.match(String(text), /web-2 is not up yet \(cannot read .*listen statistics/);

    await on(first, 'reboot', 'groups', 'set', 'web', '--no-balancers');
    await host.join(token, [...serves, '--health-port', `${ports + 1}`]);
    const isNamed = async () =>
      /no health checks received on port/.test((await on(first, 'reboot', 'status')).output);
    await until('status says what is missing', isNamed);
    await first.stop(memberUnit);
    await host.run('systemctl', 'restart', agentUnit);
    const ask = async () => (await fetch(`http://127.0.0.1:${ports + 1}/any`)).status;
    assert.equal(await until('the agent answers without the store', ask), 200);
  });

  test('a second join changes nothing, and keeps the options when the token is replaced', async (t) => {
    const { web, first, token } = await startFleet(t);
    const host = new SetupHost(t, 'web-2');
    const serves = ['--serves', `${web.url}/health`, '--agent-check', `${await freePortRun(1)}`];
    const { text } = await host.join(token, [...host.pretence, ...serves]);
    assert.match(String(text), /web-2 is up.*cannot reboot yet.*agent-check agent-port/);
    const [files, agent] = [filesOf(host), host.services.get(agentUnit)];
    assert.match(String((await host.join(token)).text), /nothing was changed/);
    assert.deepEqual([filesOf(host), host.services.get(agentUnit) === agent], [files, true]);
    const { token: next } = await first.init({ newToken: true });
    await assertRefused(
      host,
      () => host.join(token),
      /rejected this token, which may have been replaced/,
    );
    const alive = async () =>
      (await on(first, 'get', new FleetKeys().alive('web-2'), '-w', 'json')).output.match(
        /"lease": ?"?(\w+)/,
      )?.[1];
    const earlierLease = await alive();
    assert.match(String((await host.join(first.paths.token)).text), /web-2 is up/);
    assert.notEqual(await alive(), earlierLease, 'join has waited for the new agent');
    assert.notEqual(next, token);
    assert.match(readFileSync(host.paths.agent, 'utf8'), /--serves http/);
  });

  test('a mistake in join prints the next step', async (t) => {
    const { web, first, token } = await startFleet(t);
    const host = new SetupHost(t, 'web-2');
    const withOptions =
      (...words: string[]) =>
      () =>
        host.join(token, [...host.pretence, ...words]);
    const serves = ['--serves', `${web.url}/health`];
    const mistakes: [() => Promise<unknown>, RegExp][] = [
      [
        () => host.join(token.slice(0, -9)),
        /the token is truncated or corrupt; to print the token, rerun/,
      ],
      [withOptions('--serves', `${web.url}/helth`), /404\n.*fix the --serves URL/],
      [withOptions('--serves', '127.0.0.1:8080'), /must be a URL such as/],
      [withOptions('--serves', 'http://192.0.2.1/'), /which is not this host/],
      [withOptions(...serves, '--agent-check', `${web.port}`), /EADDRINUSE.*--agent-check/],
      [withOptions('--group', 'wbe'), /unknown group "wbe"; declared groups are web/],
      [withOptions('--drain', 'true'), /without --undrain.*add --undrain COMMAND/],
      [withOptions('--zoen', 'a'), /unknown option '--zoen'/],
      [
        withOptions('--state-dir', host.path('boot-id/a')),
        /cannot read this host's secret|failed to start/,
      ],
    ];
    for (const [attempt, message] of mistakes) await assertRefused(host, attempt, message);
    assert.match((await on(first, 'reboot', 'status')).output, /the fleet: 0 hosts/);
    host.isRoot = false;
    await assertRefused(host, withOptions(), /run it as root/);
    host.isRoot = true;
    writeFileSync(host.paths.agent, 'LOCKSTEP_ENDPOINTS=a:1\n');
    await assertRefused(host, withOptions(), /contains settings that were not written by join/);
    rmSync(host.paths.agent);
    await withOptions()();
    const joined = readFileSync(host.paths.agent, 'utf8');
    writeFileSync(host.paths.agent, joined.replace('--group', '--drain true --group'));
    await host.run('systemctl', 'restart', agentUnit);
    assert.match(String((await host.join(token)).warnings), /without --undrain/);
    const clone = new SetupHost(t, 'web-2');
    await assertRefused(
      clone,
      () => clone.join(token, clone.pretence),
      /another machine in the fleet has the same ID/,
    );
    await first.stop(memberUnit);
    await assertRefused(
      clone,
      () => clone.join(token, clone.pretence),
      /cannot reach the store.*firewall/,
    );
  });

  test('a mistake in init prints the next step, and a dry run changes nothing', async (t) => {
    const [web, host] = [await startWeb(t), new SetupHost(t, 'web-1')];
    const options = { notify: `${web.url}/hook`, address: `127.0.0.1:${await freePortRun(2)}` };
    const mistakes: [object, RegExp][] = [
      [{ notify: undefined }, /missing --notify/],
      [{ notify: `${web.url}/hok` }, /did not accept a test message \(status 404\)/],
      [{ address: `127.0.0.1:${web.port}` }, /port \d+ is in use by another program/],
      [{ address: '192.0.2.1' }, /is not one of this host's addresses/],
      [{ address: 'https://a' }, /must be the host's IP address or hostname/],
    ];
    for (const [mistake, message] of mistakes)
      await assertRefused(host, () => host.init({ ...options, ...mistake }), message);
    const { text } = await host.init({ ...options, dryRun: true });
    assert.match(String(text), /would write:.*member\.yaml.*join-token/);
    assert.deepEqual([filesOf(host), web.texts], [{}, []]);
    const foreign = {
      'etc/lockstep/member.yaml': 'name: a',
      'etc/lockstep/ca.pem': '',
      'var/lib/lockstep/wal': '',
    };
    for (const [path, content] of Object.entries(foreign)) {
      write(host.root, { [path]: content });
      await assertRefused(host, () => host.init(options), /that init did not create/);
      rmSync(host.path(path));
    }
    write(host.root, { 'etc/lockstep/member.yaml': 'data-dir: /var/lib/lockstep' });
    host.memberVariables.LOCKSTEP_QUOTA_BYTES = 'invalid';
    await assertRefused(host, () => host.init(options), /is not responding.*its log.*rolled back/s);
  });

  test('init adds only the fleet to a store that exists, and keeps its group and webhook', async (t) => {
    const [web, { endpoints }] = [await startWeb(t), await startCluster(t, 1)];
    const env = { LOCKSTEP_ENDPOINTS: endpoints.join() };
    await lockstep(['user', 'add', 'root:secret'], { env });
    await lockstep(['reboot', 'groups', 'set', 'web', '--limit', '2', '--soak', '1s'], { env });
    await lockstep(['auth', 'enable'], { env });
    const root = { ...env, LOCKSTEP_USER: 'root:secret' };
    const [admin, other] = [new SetupHost(t, 'a'), new SetupHost(t, 'b')];
    const { token } = await admin.init({ notify: `${web.url}/hook` }, root);
    assert.deepEqual([Object.keys(filesOf(admin)), admin.services.size], [['join-token'], 0]);
    await assertRefused(other, () => other.init({}, root), /because init ran on another host/);
    const replacing = { notify: `${web.url}/health`, newToken: true };
    await assertRefused(other, () => other.init(replacing, root), /has other webhooks/);
    await other.join(token, other.pretence);
    assert.match((await on(other, 'reboot', 'groups', 'get', 'web')).output, /limit +2\n/);
  });

  test('init pauses a fleet whose data is lost, and asks for its webhook again', async (t) => {
    const { first, options } = await startFleet(t);
    await first.init({});
    assert.doesNotMatch((await on(first, 'reboot', 'status')).output, /paused/);
    for (const then of ['nothing', 'a group is declared', 'the token is deleted']) {
      await first.stop(memberUnit);
      rmSync(first.paths.data, { recursive: true });
      if (then === 'the token is deleted') rmSync(first.paths.token);
      if (then === 'a group is declared') {
        await first.memberInit(options.address);
        const declare = () => on(first, 'reboot', 'groups', 'set', 'db', '--limit', '1');
        await until('a group is declared', async () => (await declare()).exitCode === 0);
      }
      await assertRefused(first, () => first.init({}), /missing --notify/);
      await first.init(options);
      assert.match((await on(first, 'reboot', 'status')).output, /paused.*has lost its policies/);
    }
  });

  test('after a purge of the package, init says how to begin anew', async (t) => {
    const { first, options } = await startFleet(t);
    const { member, settings, data } = first.paths;
    await first.stop(memberUnit);
    rmSync(member);
    const input = readFileSync(new URL('../../../packaging/deb/postrm', import.meta.url));
    const env = { PATH: process.env.PATH, DPKG_ROOT: first.root };
    const said = execFileSync('sh', ['-s', 'purge'], { input, env, encoding: 'utf8' });
    assert.match(said, /secrets .* were kept/);
    await assertRefused(
      first,
      () => first.init(options),
      /no longer contains the settings.*start over.*aside/s,
    );
    for (const path of [settings, data]) rmSync(path, { recursive: true });
    await first.init(options);
  });

  test('member init and invite follow init, and the token then names all members', async (t) => {
    const { first, options } = await startFleet(t);
    assert.deepEqual(((await first.memberInit(options.address)).json as { files: [] }).files, []);
    const [second, address] = [new SetupHost(t, 'b'), `127.0.0.1:${await freePortRun(2)}`];
    await second.memberJoin((await first.invite(address)).invitation);
    // The shell has read the file of the administrator.
    const env = { ...localAccess(first.paths)?.variables };
    assert.equal(env.LOCKSTEP_ENDPOINTS, `${options.address},${address}`);
    const { token } = await first.init({}, env);
    assert.deepEqual(decodeToken(token)?.endpoints, [options.address, address].sort());
  });
});
