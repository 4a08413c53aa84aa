/** The Ansible role for hosts with a reboot agent. Nothing is installed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { run, write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';

const noAnsible =
  spawnSync('ansible-playbook', ['--version']).error === undefined
    ? false
    : "there is no ansible-playbook; install Debian's package ansible-core";

const roles = fileURLToPath(new URL('../../../packaging/ansible', import.meta.url));
const manual = fileURLToPath(new URL('../../../docs/reboots/managing-hosts.md', import.meta.url));

describe('the Ansible role', { skip: noAnsible }, () => {
  const home = temporaryDirectory();
  const env = { ...process.env, HOME: home, LC_ALL: 'C.UTF-8', ANSIBLE_ROLES_PATH: roles };
  const [, playbook = ''] = /```yaml\n(- hosts: .*?)```/s.exec(readFileSync(manual, 'utf8')) ?? [];

  test('accepts the playbook of the manual', async () => {
    write(home, { 'site.yml': playbook });
    const words = ['--syntax-check', '--inventory', 'localhost,', join(home, 'site.yml')];
    const { stdout } = await run('ansible-playbook', words, { env });
    assert.match(stdout, /playbook: /);
  });

  test('gives join the token on standard input, and shows its error but not the token', async () => {
    const fake = `#!/bin/sh
[ "$(cat)" = lockstep-join-secret ] && echo "the service is down; got: $*" >&2
exit 1`;
    const own = playbook
      .replace('web', 'localhost')
      .replace(/ +(become|lockstep_package):.*\n/g, '');
    write(home, { 'bin/lockstep': fake, 'join-token': 'lockstep-join-secret', 'site.yml': own });
    chmodSync(join(home, 'bin/lockstep'), 0o755);
    const { status, stdout } = spawnSync('ansible-playbook', ['-vvv', join(home, 'site.yml')], {
      env: { ...env, PATH: `${home}/bin:${process.env.PATH}`, ANSIBLE_GATHERING: 'explicit' },
      encoding: 'utf8',
    });
    assert.equal(status, 2);
    assert.match(stdout, /the service is down; got: reboot join - --output json -- --serves http/);
    assert.doesNotMatch(stdout, /join-secret/);
  });

  test('writes settings that are read back unchanged', async () => {
    const settings = {
      LOCKSTEP_ENDPOINTS: '10.0.0.1:2379',
      LOCKSTEP_REBOOT_OPTIONS: "--group web --drain '/etc/lockstep/drain now'",
      LOCKSTEP_USER: '"web:pa\\ss$HOME`',
    };
    const template = join(roles, 'lockstep-reboot-agent/templates/reboot-agent.env');
    const to = join(home, 'reboot-agent.env');
    const variables = JSON.stringify({ lockstep_reboot_settings: settings });
    const words = [
      'localhost',
      '--module-name',
      'template',
      '--args',
      `src=${template} dest=${to}`,
    ];
    await run('ansible', [...words, '--extra-vars', variables], { env });
    // Between double quotes, systemd has the rules of the shell.
    const names = Object.keys(settings).join(' ');
    const { stdout } = await run('sh', ['-c', `set -a; . ${to}; printenv ${names}`]);
    assert.deepEqual(stdout.trimEnd().split('\n'), Object.values(settings));
  });
});
