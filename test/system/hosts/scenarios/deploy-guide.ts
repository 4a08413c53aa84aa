/** The SSH and Ansible examples, extracted from the deploy guide. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { write } from '../../../support/processes/installed-package.ts';
import { codeOf } from '../../manual/blocks.ts';
import { deployFleet, releasesOf, startLoad } from '../deploy-fleet.ts';
import type { Fleet } from '../fleet.ts';
import { assertNoFailedRequest, type Scenario } from '../scenario.ts';
import { quoted, shell } from '../shell.ts';
import { setUpWorkstation } from '../workstation.ts';

const section = 'docs/reboots/deploys.md: Deploy to every host';
const script = '#!/bin/sh\nid -un >>/srv/releases\ntest ! -e /run/fail\n';

/** Adds the playbooks and an inventory to the workstation, and the deploy script to the guests. */
async function setUpAnsible({ guests }: Fleet, home: string): Promise<void> {
  const [playbook] = codeOf(section, 'yaml');
  write(home, {
    'site.yml': playbook,
    'batches.yml': playbook.replace('serial: 5', 'serial: 2'),
    inventory: `[web]\n${guests.map(({ name }) => `${name} ansible_user=root\n`).join('')}`,
  });
  for (const guest of guests) {
    await guest.run('useradd deploy; chown deploy /srv/releases; mkdir /srv/app');
    await guest.write('/srv/app/deploy.sh', script, '755');
  }
}

export const deployGuide: Scenario = {
  name: 'deploy-guide',
  title: 'the SSH and Ansible examples drop privileges, and stop at the first failure',
  ...deployFleet('HAProxy'),
  onlyByName: true,
  whyUnavailable: () =>
    spawnSync('ansible-playbook', ['--version']).error &&
    "there is no ansible-playbook; install Debian's package ansible-core",

  async play(fleet) {
    const home = await setUpWorkstation(fleet);
    await setUpAnsible(fleet, home);
    const expect = async (command: string, code: number, deploys: number): Promise<void> => {
      const variables = 'HOME=$PWD PATH=$PWD/bin:$PATH LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1';
      const line = `${variables} sh -c ${quoted(command)} </dev/null 2>&1 | cat`;
      const output = await fleet.during(shell(home, `set +e; ${line}; echo "exit code $?"`));
      fleet.print(`${command}\n${output}`);
      assert.ok(output.endsWith(`exit code ${code}`));
      const users = await Promise.all(fleet.guests.map(releasesOf));
      assert.deepEqual(users.flat(), Array(deploys).fill('deploy'));
      for (const guest of fleet.guests) await guest.run('truncate -s 0 /srv/releases');
      await fleet.untilAllAreUp();
    };
    await startLoad(fleet);
    await expect(codeOf(section)[0], 0, 3);
    await expect('ansible-playbook -i inventory site.yml', 0, 3);
    for (const guest of fleet.guests) await guest.run('touch /run/fail');
    await expect(codeOf(section)[0], 123, 1);
    await expect('ansible-playbook -i inventory batches.yml', 2, 1);
    assertNoFailedRequest(fleet);
  },
};
