/** Tests that this version takes over a host that `init` and `join` of a release have set up. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { localAccess } from '../../../cli/src/reboots/setup/local-credentials.ts';
import { agentUnit, memberUnit } from '../../../cli/src/setup/systemd-host.ts';
import { releasedCommand } from '../../released/build.ts';
import { unpack } from '../../released/data/archive.ts';
import { holdPort } from '../../released/data/port-lock.ts';
import { storedFile } from '../../released/data/stored-member.ts';
import { firstHost } from '../../released/data/stored-values.ts';
import { noHistory } from '../../released/history.ts';
import { latestRelease, releasesSince } from '../../released/releases.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { Program, until } from '../../support/processes/processes.ts';
import { filesOf, SetupHost } from '../support/setup-host.ts';

for (const release of releasesSince('1.3.0')) {
  test(`the member and agent of a host from ${release} start, and only init creates a cluster there`, async (t) => {
    const host = new SetupHost(t, firstHost.name);
    await holdPort(t, firstHost.lockPort);
    unpack(storedFile(release, 'first-host.br'), host.root);
    for (const name of firstHost.filesWithPaths) {
      const path = host.paths[name];
      writeFileSync(path, readFileSync(path, 'utf8').replaceAll(firstHost.rootMarker, host.root));
    }
    const before = filesOf(host);

    for (const unit of [memberUnit, agentUnit])
      await host.run('systemctl', 'enable', '--now', unit);
    const env = localAccess(host.paths).variables;
    const hosts = await until('the agent has registered again', async () => {
      const { stdout } = await lockstep(['reboot', 'status', '--output', 'json'], { env });
      const { hosts } = JSON.parse(stdout);
      return hosts.every(({ isAlive }) => isAlive) && hosts;
    });
    assert.deepEqual(
      hosts.map(({ id, group, refused }) => ({ id, group, refused })),
      [{ id: firstHost.name, group: 'web', refused: undefined }],
    );
    assert.equal((await host.init({})).token, before['join-token'].trim());
    assert.deepEqual(filesOf(host), before);

    for (const unit of [agentUnit, memberUnit]) await host.stop(unit);
    rmSync(host.paths.data, { recursive: true });
    assert.match(await host.failedRestart(), /only "lockstep member init" creates a cluster/);
    assert.match(String((await host.init({ notify: false })).warnings), /the fleet is paused/);
  });
}

test(`${latestRelease} starts with the files of this version's init`, {
  skip: noHistory,
}, async (t) => {
  const host = new SetupHost(t, 'a');
  host.memberVariables.LOCKSTEP_CLUSTER_VERSION_MAX = '7';
  await host.memberInit(`127.0.0.1:${await freePortRun(2)}`, undefined, ['a.example']);
  await host.stop(memberUnit);
  const command = await releasedCommand();
  const member = new Program(['serve', '--config', host.paths.member], { command });
  host.services.set(memberUnit, member);
  await member.said(/ready to serve/);
  assert.match(String((await host.memberInit(undefined)).text), /1 voter/);
});
