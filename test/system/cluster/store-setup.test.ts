/**
 * `lockstep member init`, `invite` and `join`, with real members. A mistake leaves nothing half
 * done.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { describe, test } from 'node:test';
import { decodeInvitation, encodeInvitation } from '../../../cli/src/cluster/setup/invitation.ts';
import { variablesIn } from '../../../cli/src/host-files/env-file.ts';
import { knownMembersFile } from '../../../cli/src/reboots/agent/known-members.ts';
import { localAccess } from '../../../cli/src/reboots/setup/local-credentials.ts';
import { forgetEndpoint } from '../../../cli/src/setup/admin-credentials.ts';
import { parseMemberAddress } from '../../../cli/src/setup/member-address.ts';
import { namesOf, servedCertificate } from '../../../cli/src/setup/member-certificate.ts';
import { agentUnit, memberUnit } from '../../../cli/src/setup/systemd-host.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { write } from '../../support/processes/installed-package.ts';
import { until } from '../../support/processes/processes.ts';
import {
  add,
  asRoot,
  copySecrets,
  destroy,
  firstHost,
  type Host,
  membersAt,
  newHost,
} from '../support/member-hosts.ts';
import { assertRefused, filesOf } from '../support/setup-host.ts';

describe('store setup', { concurrency: 2 }, () => {
  test('an invitation mentions the DNS names it lacks, and offers no revocation that could remove a voter', async (t) => {
    const [a, b, c] = [await newHost(t), await newHost(t), await newHost(t)];
    await a.memberInit(a.address, undefined, ['store.test']);
    const notesFor = async (host: Host, names?: string[]) => {
      const { invitation, notes } = await a.invite(host.address, {}, names);
      return { invitation, notes: notes.join('\n') };
    };
    assert.match((await notesFor(b)).notes, /member remove.*--tls-san 'store\.test'/s);
    for (const host of [b, c]) {
      const { invitation, notes } = await notesFor(host, ['store.test']);
      assert.doesNotMatch(notes, /--tls-san/);
      await host.memberJoin(invitation);
      if (host === b) continue;
      host.enabled.delete('lockstep-backup.timer');
      const { text } = await host.memberJoin(invitation);
      assert.match(text[0], /^enabled lockstep-backup/);
      assert.doesNotMatch(String(text), /nothing was changed/);
    }
    for (const host of [a, b, c]) assert.ok(host.enabled.has('lockstep-backup.timer'));
    await destroy(c);
    const { notes } = await notesFor(c);
    assert.match(notes, /will replace it.*--tls-san 'store\.test'/s);
    assert.doesNotMatch(notes, /member remove/);
  });

  test('three commands make three voters, can be repeated, and bring back a lost host', async (t) => {
    const [a, b, c] = [await firstHost(t), await newHost(t), await newHost(t)];
    const { invitation } = await a.invite(b.address);
    const secrets = [a.paths.caKey, a.paths.rootPassword].map((path) => readFileSync(path, 'utf8'));
    const held = JSON.stringify(decodeInvitation(invitation));
    for (const secret of secrets)
      assert.ok(
        !held.includes(JSON.stringify(secret.trim()).slice(1, -1)),
        'it holds a secret of a',
      );
    assert.match(
      String((await b.memberJoin(invitation)).text),
      /2 voters and cannot tolerate .*add 1 more host/,
    );
    assert.match(await add(a, c), /3 voters and can tolerate the loss of 1 host\./);
    assert.deepEqual(Object.keys(filesOf(b)).sort(), [
      'ca.pem',
      'member-key.pem',
      'member.pem',
      'member.yaml',
    ]);
    assert.equal(statSync(b.paths.memberKey).mode & 0o777, 0o600);
    await asRoot(a, 'put', 'color', 'blue');
    const anonymous = ['get', 'color', '--endpoints', c.address, '--cacert', c.paths.ca];
    assert.match((await lockstep(anonymous)).stderr, /authentication is enabled/);

    const state = async () => [
      [a, b, c].map(filesOf),
      await membersAt(a),
      b.services.get(memberUnit),
    ];
    const before = await state();
    assert.match(String((await a.memberInit(a.address)).text), /^The member is running.*3 voters/);
    assert.match(await add(a, b), /nothing was changed/);
    assert.match(String((await b.memberJoin(invitation)).text), /nothing was changed/);
    const repeated = (await a.invite(b.address)).invitation;
    assert.equal(decodeInvitation(repeated)?.certificate, undefined);
    await assertRefused(b, () => b.memberInit(b.address), /has already joined a cluster/);
    await assertRefused(b, () => b.invite(c.address), /on the host where you ran init/);
    assert.deepEqual(await state(), before);

    const names = (await membersAt(a)).map(({ name }) => name).sort();
    await destroy(b);
    const next = await newHost(t, b.address);
    await assertRefused(
      next,
      () => next.memberJoin(invitation),
      /has already been used.*get a new invitation/,
    );
    await assert.rejects(
      a.invite(`127.0.0.1:${await freePortRun(2)}`),
      /is not responding.*invite .* to replace it/,
    );
    assert.match(await add(a, next), /3 voters and can tolerate/);
    assert.deepEqual((await membersAt(a)).map(({ name }) => name).sort(), names);
    assert.match(
      await asRoot(a, 'get', 'color', '--endpoints', b.address, '--consistency', 's'),
      /blue/,
    );
  });

  test('a host that has kept its settings comes back, with or without its data', async (t) => {
    const [a, b, c] = [await newHost(t), await newHost(t), await newHost(t)];
    const dataDir = a.path('ssd/lockstep');
    writeFileSync(a.paths.member, `data-dir: ${dataDir}\n`);
    await a.memberInit(a.address);
    for (const host of [b, c]) await add(a, host);
    appendFileSync(a.paths.member, 'log-level: info\n');
    await destroy(a);
    rmSync(dataDir, { recursive: true });
    assert.match(await a.failedRestart(), /would cause split brain/);
    await assertRefused(a, () => a.memberInit(a.address), /split brain.*rejoin this one/s);
    assert.match(await add(a, a), /3 voters and can tolerate/);
    assert.match(readFileSync(a.paths.member, 'utf8'), /^log-level: info$/m);
    assert.deepEqual([`${dataDir}/identity.json`, a.paths.data].map(existsSync), [true, false]);

    await c.stop(memberUnit);
    assert.match(await add(a, c), /3 voters and can tolerate/);
    assert.equal((await membersAt(a)).length, 3);
  });

  test('join warns about data from before a recovery, also if the service has set it aside first', async (t) => {
    const [a, b, c] = [await firstHost(t), await newHost(t), await newHost(t)];
    for (const host of [b, c]) await add(a, host);
    for (const host of [a, b, c]) await destroy(host);
    await asRoot(a, 'member', 'recover', '--data-dir', a.paths.data, '--yes');
    await a.run('systemctl', 'start', memberUnit);
    await until('the recovered member serves', () => membersAt(a));
    for (const host of [b, c]) {
      const { invitation } = await a.invite(host.address);
      if (host === c) {
        await c.run('systemctl', 'start', memberUnit);
        await until('the service has joined', () =>
          existsSync(`${c.paths.data}/old/identity.json`),
        );
      }
      const { text, warnings } = await host.memberJoin(invitation);
      assert.match(
        String(warnings),
        /from before the recovery or restore, and was moved to \S+old\./,
      );
      assert.doesNotMatch(String(text), /nothing was changed/);
    }
  });

  test('--tls-san adds names to running members, and a repair keeps them', async (t) => {
    const [a, b] = [await newHost(t), await newHost(t)];
    const servedNames = async ({ address, paths }: Host) => {
      const served = await servedCertificate(address, readFileSync(paths.ca, 'utf8'));
      return namesOf(served ?? assert.fail('no certificate')).filter((name) =>
        /example/.test(name),
      );
    };
    const join = async (...names: string[]) =>
      b.memberJoin((await a.invite(b.address, {}, names)).invitation);
    await a.memberInit(a.address, undefined, ['a.example']);
    await join('b.example');
    const state = async () => [
      await membersAt(a),
      [a, b].map((host) => [host.services.get(memberUnit), filesOf(host)['member-key.pem']]),
    ];
    const before = await state();
    await a.init({ notify: false, tlsSan: ['Store.example'] });
    await join('store.example');
    assert.deepEqual(await servedNames(a), ['a.example', 'store.example']);
    assert.deepEqual(await servedNames(b), ['b.example', 'store.example']);
    assert.deepEqual(await state(), before);
    assert.match(String((await join('store.example')).text), /nothing was changed/);
    assert.deepEqual((await a.memberInit(a.address, undefined, ['a.example'])).json.files, []);
    await asRoot(a, 'put', 'a', '1', '--endpoints', b.address.replace('127.0.0.1', 'localhost'));

    await asRoot(a, 'member', 'remove', (await join()).json.memberId);
    await destroy(b);
    rmSync(b.paths.data, { recursive: true });
    await join();
    assert.deepEqual(await servedNames(b), ['b.example', 'store.example']);
  });

  test('a removed first member creates no cluster, even if the others were invited elsewhere', async (t) => {
    const [a, b, admin] = [await firstHost(t), await newHost(t), await newHost(t)];
    copySecrets(a, admin);
    await add(admin, b);
    const first = (await membersAt(a)).find(({ clientAddress }) => clientAddress === a.address);
    await asRoot(admin, 'member', 'remove', first?.memberId ?? '', '--endpoints', b.address);
    await destroy(a);
    rmSync(a.paths.data, { recursive: true });
    assert.match(await a.failedRestart(), /only "lockstep member init" creates a cluster/);
    const check = await lockstep(['serve', '--check', '--config', a.paths.member]);
    assert.match(check.stdout.toString(), /exit unless a running cluster has added it/);
    await assertRefused(a, () => a.memberInit(a.address), /has had other members/);
    await assertRefused(a, () => a.init({ notify: false }), /has had other members/);
    rmSync(a.paths.membership);
    await assertRefused(a, () => a.memberInit(a.address), /may have other members/);
    assert.match(await add(admin, a), /2 voters/);
  });

  test('only init brings back a single member without data, also after an unused invitation', async (t) => {
    const [a, b] = [await firstHost(t), await newHost(t)];
    assert.equal(a.backupsStarted, 1);
    await a.invite(b.address);
    await destroy(a);
    rmSync(a.paths.data, { recursive: true });
    write(a.paths.backups, {
      'lockstep-2026-01-01T00-00-00Z.snap': '',
      'lockstep-2026-01-02T00-00-00Z.snap': '',
    });
    assert.match(
      await a.failedRestart(),
      /--restore \S+2026-01-02\S+\.snap.*rerun init to start with an empty store/,
    );
    await assertRefused(a, () => a.init({}), /lost its data.*--restore \S+2026-01-02/);
    const { text, warnings } = await a.memberInit(a.address);
    assert.match(String(text), /1 voter/);
    assert.match(String(warnings), /now empty.*snapshot restore \S+2026-01-02/s);
    assert.equal(a.backupsStarted, 1, 'the empty store must not become the newest backup');

    await destroy(a);
    rmSync(a.paths.data, { recursive: true });
    const handWritten = readFileSync(a.paths.member, 'utf8').replace(/^#.*\n/, '');
    writeFileSync(a.paths.member, handWritten);
    await a.run('systemctl', 'restart', memberUnit);
    await a.services.get(memberUnit)?.said(/ready to serve/);
  });

  test('reboot init adds a fleet from the admin host, with or without sourcing admin.env', async (t) => {
    const [a, admin] = [await firstHost(t), await newHost(t)];
    copySecrets(a, admin);
    const sourced = variablesIn(readFileSync(admin.paths.admin, 'utf8'));
    const { token } = await admin.init({ notify: false }, sourced);
    for (const env of [{}, { LOCKSTEP_ENDPOINTS: a.address }])
      assert.equal((await admin.init({}, env)).token, token);
    assert.match(await asRoot(a, 'reboot', 'groups', 'get', 'web'), /limit +1/);
    assert.equal(admin.services.size, 0);
    await assertRefused(
      admin,
      () => admin.init({ address: admin.address }),
      /admin\.env points to/,
    );
  });

  test('init and invite notice a new password, and a store that asks for none', async (t) => {
    const [a, b] = [await firstHost(t), await newHost(t)];
    const env = variablesIn(readFileSync(a.paths.admin, 'utf8'));
    await lockstep(['user', 'passwd', 'root'], { env, input: 'another\n' });
    await assert.rejects(a.invite(b.address), /rejected the credentials.*admin\.env/);
    await assert.rejects(a.memberInit(a.address), /rejected the credentials.*admin\.env/);
    const login = { LOCKSTEP_USER: 'root', LOCKSTEP_PASSWORD: 'another' };
    assert.ok(decodeInvitation((await a.invite(b.address, login)).invitation), 'no invitation');
    await lockstep(['auth', 'disable'], { env: { ...env, ...login } });
    await assert.rejects(a.memberInit(a.address), /authentication is disabled/);
  });

  test('a host moves to another address, once its member is removed', async (t) => {
    const [a, b, c] = [await firstHost(t), await newHost(t), await newHost(t)];
    for (const host of [b, c]) await add(a, host);
    const moved = async () => c.memberJoin((await a.invite(address)).invitation);
    const { address } = await newHost(t);
    const advice = await moved().then(String, ({ message }) => message);
    const [, id] = /at a different address.*"lockstep member remove (\d+)"/.exec(advice) ?? [];
    assert.ok(id !== undefined, advice);
    await c.stop(memberUnit);
    await asRoot(a, 'member', 'remove', id);
    assert.match(String((await moved()).text), /3 voters and can tolerate/);
    const addresses = (await membersAt(a)).map(({ clientAddress }) => clientAddress);
    assert.deepEqual(addresses.sort(), [a.address, b.address, address].sort());
    const peerOf = (host) => parseMemberAddress(host.address, 'the address').peer;
    assert.equal(await forgetEndpoint(a, peerOf(c)), false, 'the last invitation has dropped it');
    assert.equal(await forgetEndpoint(a, peerOf(b)), true);
    const { LOCKSTEP_ENDPOINTS } = variablesIn(readFileSync(a.paths.admin, 'utf8'));
    assert.equal(LOCKSTEP_ENDPOINTS, `${a.address},${address}`);
  });

  test('a mistake prints the next step, changes nothing on its host, and keeps the quorum', async (t) => {
    const [a, b, other] = [await firstHost(t), await newHost(t), await firstHost(t)];
    await assertRefused(
      a,
      () => a.invite('https://b'),
      /must be the host's IP address or hostname/,
    );
    const env = variablesIn(readFileSync(a.paths.admin, 'utf8'));
    const both = ['--endpoints', `${a.address},${other.address}`];
    const health = await lockstep(['health', '--cluster', ...both], { env });
    assert.equal(health.exitCode, 1, 'a cluster with another CA is not just unreachable');
    const wrong = (await a.invite(`127.0.0.1:${await freePortRun(2)}`)).invitation;
    await asRoot(a, 'put', 'works', 'without the invited host');
    const { invitation, notes } = await a.invite(b.address);
    assert.match(String(notes), /revoked the unused invitation/);
    const decoded = decodeInvitation(invitation) ?? assert.fail('no invitation');
    const mistakes: [string, RegExp][] = [
      [
        wrong,
        /was revoked or replaced.*get a new invitation with "lockstep member invite ADDRESS"/,
      ],
      [
        encodeInvitation({ ...decoded, address: '192.0.2.1:2379' }),
        /is for 192.0.2.1, which is not one of this host's addresses/,
      ],
      [invitation.slice(0, -9), /truncated or corrupt/],
      ['', /no invitation was provided/],
    ];
    for (const [text, message] of mistakes)
      await assertRefused(b, () => b.memberJoin(text), message);
    await assertRefused(
      other,
      () => other.memberJoin(invitation),
      /has files from another cluster.*move these aside/,
    );
    const squatter = createServer().listen(Number(b.address.split(':')[1]), '127.0.0.1');
    await once(squatter, 'listening');
    await assertRefused(b, () => b.memberJoin(invitation), /port \d+ is in use by another program/);
    await once(squatter.close(), 'close');
    b.isRoot = false;
    await assertRefused(b, () => b.memberJoin(invitation), /run it as root/);
    b.isRoot = true;
    write(b.root, { 'etc/lockstep/member.yaml': 'name: mine\n' });
    await assertRefused(
      b,
      () => b.memberJoin(invitation),
      /has files from another cluster.*member\.yaml/,
    );
    rmSync(b.paths.member);
    assert.match(await add(a, b), /2 voters/);
    assert.equal((await membersAt(a)).length, 2);
  });

  test('join names a peer port that is closed, in either direction', async (t) => {
    const [a, b] = [await firstHost(t), await newHost(t)];
    const { invitation, json } = await a.invite(b.address);
    const nowhere = `127.0.0.1:${await freePortRun(1)}`;
    const move = (member: string) =>
      asRoot(a, 'member', 'update', member, '--peer-address', nowhere);
    // The members dial another port, so the host sees what it would see behind a firewall.
    const { memberId } = json as { memberId: string };
    await move(memberId);
    // As on a host whose earlier member was stopped and wiped.
    b.enabled.add(memberUnit);
    await assertRefused(
      b,
      () => b.memberJoin(invitation),
      /no member can reach this host at .*the port is open/,
    );
    const again = (await a.invite(b.address)).invitation;
    await move((await membersAt(a)).find(({ isLearner }) => !isLearner)?.memberId ?? '');
    await assertRefused(
      b,
      () => b.memberJoin(again),
      /cannot reach the member at .*open that port/,
    );
  });

  test('init and join can be resumed after Ctrl-C', async (t) => {
    const [a, b] = [await newHost(t), await newHost(t)];
    for (const step of ['chown', 'daemon-reload'])
      await a.interrupt(step, () => a.memberInit(a.address));
    assert.match(String((await a.memberInit(a.address)).text), /1 voter and .*add 2 more hosts/);
    for (const step of ['chown', 'daemon-reload']) await b.interrupt(step, () => add(a, b));
    const { invitation } = await a.invite(b.address);
    // The command has started the service, and has not seen it vote.
    await b.run('systemctl', 'enable', '--now', memberUnit);
    assert.match(String((await b.memberJoin(invitation)).text), /2 voters/);
    assert.equal((await membersAt(a)).length, 2);
  });

  test('a fleet grows with its store, and outlives its first host, which the kept files replace', async (t) => {
    const [a, b, c, web] = [
      await firstHost(t),
      await newHost(t),
      await newHost(t),
      await newHost(t),
    ];
    const { token, warnings } = await a.init({ notify: false });
    assert.doesNotMatch(String(warnings), /paused/);
    await asRoot(a, 'reboot', 'groups', 'set', 'web', '--soak', '1s');
    await web.join(token, web.pretence);
    // This copy names no member but the first.
    const next = await newHost(t, a.address);
    for (const name of ['ca', 'caKey', 'admin', 'token'] as const)
      cpSync(a.paths[name], next.paths[name]);
    write(next.root, {
      'etc/lockstep/admin.env': readFileSync(a.paths.admin, 'utf8').replaceAll(a.root, next.root),
    });
    for (const host of [b, c]) await add(a, host);
    const known = () => readFileSync(knownMembersFile(web.paths.agentState), 'utf8');
    await until('the agent keeps all addresses', () =>
      [b, c].every(({ address }) => known().includes(address)),
    );

    await destroy(a);
    await web.run('systemctl', 'restart', agentUnit);
    const { invitation } = await next.invite(next.address, { LOCKSTEP_ENDPOINTS: b.address });
    await asRoot(next, 'reboot', 'now', `host-${web.address.split(':')[1]}`);
    const describe = () => web.services.get(agentUnit)?.describe() ?? '';
    await until('the host reboots', () => existsSync(web.path('went')), { describe });
    const env = { ...localAccess(web.paths)?.variables };
    assert.match((await lockstep(['reboot', 'status'], { env })).stdout.toString(), /1 host/);

    assert.match(String((await next.memberJoin(invitation)).text), /3 voters and can tolerate/);
    assert.doesNotMatch(String((await next.init({})).warnings), /paused|has ended/);
  });
});
