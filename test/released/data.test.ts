/**
 * Tests that this version opens data stored by the released versions, and that commands print the same output for it.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Client, Maintenance, pause } from '@lockstep/client';
import { systemClock } from '@lockstep/client/internal';
import { thisBuild } from '../../server/src/core/cluster/cluster-version.ts';
import { differencesOfCall } from './data/answers.ts';
import { holdPort } from './data/port-lock.ts';
import {
  command,
  compareAnswers,
  expectedOf,
  restoreStored,
  returnToStoredTime,
  startStored,
  storedDirectory,
  temporaryDirectory,
  tokenOfRoot,
} from './data/stored-member.ts';
import { clusterLockPort, peerAddresses, users } from './data/stored-values.ts';
import { hasOldAgents, upgradeAgents } from './data/upgraded-agents.ts';
import { clusterVersions, releases } from './releases.ts';

async function statusOf({ clientAddress }: { readonly clientAddress: string }) {
  await using client = new Client({ endpoints: clientAddress, learnEndpoints: false });
  return await new Maintenance(client).status();
}

for (const release of releases) {
  /** Upgrading the agents changes keys, so only the answers that depend on it are compared afterward. */
  const needsUpgrade = ({ args }) => hasOldAgents(release) && args.join(' ') === 'reboot status';

  async function compareWithUpgrade(member, answers, options) {
    const found = await compareAnswers(
      member,
      answers.filter((one) => !needsUpgrade(one)),
      options,
    );
    await upgradeAgents(member.clientAddress, release);
    return [...found, ...(await compareAnswers(member, answers.filter(needsUpgrade), options))];
  }

  describe(`data of ${release}`, () => {
    test('commands print the released output for a stored data directory, also after writes and a restart', async (t) => {
      const dataDir = storedDirectory(t, release, 'member');
      const { answers } = expectedOf(release, 'member');
      returnToStoredTime(t, release);
      {
        await using member = await startStored(dataDir);
        const unaffected = answers.filter((one) => !needsUpgrade(one));
        assert.deepEqual(await compareAnswers(member, unaffected), []);
        await using client = new Client({ endpoints: member.clientAddress });
        await client.put('new', '1');
      }
      await using member = await startStored(dataDir);
      await using client = new Client({ endpoints: member.clientAddress });
      assert.equal((await client.get('new'))?.value, '1');
      await client.delete('new');
      const reads = answers.filter(({ args }) => args[0] !== 'watch');
      const changing = [/: header\.revision$/];
      assert.deepEqual(await compareWithUpgrade(member, reads, { changing }), []);
    });

    test('commands print the released output for a data directory that was stored soon after the first start of its member', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'new-member'));
      const { answers } = expectedOf(release, 'new-member');
      assert.deepEqual(await compareAnswers(member, answers), []);
    });

    test('commands print the released output for a new member', async (t) => {
      await using member = await startStored(temporaryDirectory(t));
      const { answers } = expectedOf(release, 'output');
      const changing = [/: header\.(clusterId|memberId)$/, /\.writtenAt$/];
      assert.deepEqual(await compareAnswers(member, answers, { changing }), []);
    });

    test('a call that the released version has answered gets the same reply when it is repeated', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'member'));
      const { onceCalls } = expectedOf(release, 'member');
      assert.ok(onceCalls.length > 4);
      for (const call of onceCalls) {
        const response = await fetch(`http://${member.clientAddress}/v1/${call.method}`, {
          method: 'POST',
          body: JSON.stringify(call.params),
        });
        const reply = await response.json();
        assert.deepEqual(differencesOfCall(call, response.status, reply), []);
      }
    });

    test('commands print the released output for keys, leases and recipes of a restored snapshot', async (t) => {
      const { dataDir, keys } = await restoreStored(t, release, 'snapshot');
      assert.ok(keys > 50, `${keys} keys`);
      const { answers } = expectedOf(release, 'member');
      returnToStoredTime(t, release);
      await using member = await startStored(dataDir);
      const kept = answers.filter(
        ({ args: [command] }) => command !== 'member' && command !== 'watch',
      );
      const changing = [/: header\.(clusterId|memberId)$/];
      assert.deepEqual(await compareWithUpgrade(member, kept, { changing }), []);
    });

    test('a cluster that has added a learner and removed a member starts from its stored data directories, and reaches the highest cluster version', {
      timeout: 300_000,
    }, async (t) => {
      await holdPort(t, clusterLockPort);
      const start = (name: keyof typeof peerAddresses) =>
        startStored(storedDirectory(t, release, `cluster-${name}`), {
          name,
          peerListen: peerAddresses[name],
          initialCluster: peerAddresses,
          heartbeatMs: 20,
          electionMs: 200,
        });
      await using a = await start('a');
      // Without a quorum, the version cannot rise yet.
      assert.equal((await statusOf(a)).clusterVersion, clusterVersions[release]);
      await using b = await start('b');
      await using d = await start('d');
      const { clientAddress: first } = a;
      const { answers } = expectedOf(release, 'cluster');
      assert.deepEqual(await compareAnswers(a, answers), []);

      assert.equal((await command(first, 'put', 'new', '1')).exitCode, 1, 'an alarm is active');
      assert.equal((await command(first, 'alarm', 'disarm')).exitCode, 0);
      assert.equal((await command(first, 'put', 'new', '1')).exitCode, 0);
      for (const { clientAddress: endpoints } of [a, b, d]) {
        await using client = new Client({ endpoints, learnEndpoints: false });
        assert.equal((await client.get('new'))?.value, '1');
      }
      for (const member of [a, b, d]) {
        let status = await statusOf(member);
        while (status.clusterVersion < status.clusterVersions.highest) {
          await pause(systemClock, 20, t.signal);
          status = await statusOf(member);
        }
        assert.equal(status.clusterVersion, thisBuild.versions.highest);
      }
    });

    test('users log in with their stored passwords and have their stored permissions', async (t) => {
      await using member = await startStored(storedDirectory(t, release, 'users'));
      const { clientAddress } = member;
      const token = await tokenOfRoot(clientAddress);
      const { answers } = expectedOf(release, 'users');
      assert.deepEqual(await compareAnswers(member, answers, { token }), []);
      const as = async (name: keyof typeof users, ...args: string[]) =>
        (await command(clientAddress, ...args, '--user', `${name}:${users[name]}`)).exitCode;
      assert.equal(await as('reader', 'get', 'config/size'), 0);
      assert.equal(await as('reader', 'put', 'config/size', '2'), 1);
      assert.equal(await as('writer', 'put', 'config/size', '2'), 0);
      assert.equal((await command(clientAddress, 'get', 'config/size')).exitCode, 1);
      assert.equal((await command(clientAddress, 'user', 'list', '--user', 'root:no')).exitCode, 1);
    });
  });
}
