import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { harmless, hazardIn } from './machine-guard.ts';

test('the guard rejects commands that could change this machine or reach another', () => {
  for (const script of [
    'lockstep reboot end-trial-boots',
    'lockstep --timeout 1s member init',
    'lockstep reboot init --dry-run; lockstep reboot init',
    'lockstep reboot join - ; echo --dry-run',
    'lockstep member invite a | lockstep member join -',
    'lockstep reboot nginx servers',
    'lockstep reboot agent --group web',
    "lockstep reboot agent --reboot-command 'shutdown -r now'",
    'lockstep reboot agent --reboot-command true --install apt',
    'lockstep put a 1\nsudo true',
    'true && systemctl restart app',
    'echo $(apt-get install -y nginx)',
    'A=1 /usr/sbin/reboot',
    'exec kill 1',
    'lockstep lock deploy -- systemctl restart app',
    'echo a > /etc/hosts',
    'lockstep serve --data-dir=/var/lib/lockstep',
    'lockstep get a --endpoints 10.0.0.1:2379',
    'curl https://chat.example/hook',
  ]) {
    assert.throws(() => harmless(script), /a test must not run this/, script);
  }
});

test('the guard accepts harmless commands that resemble those', () => {
  for (const script of [
    'lockstep reboot status',
    'lockstep reboot init --dry-run',
    'lockstep reboot agent-role web-1',
    'lockstep reboot agent --install apt --dry-run',
    "lockstep reboot agent --state-dir agent --reboot-command 'echo now'",
    'lockstep put service/kill sudo',
    '# sudo systemctl restart app\nlockstep get config/etc/hosts',
    `echo a > ${tmpdir()}/etc/hosts`,
    `'${process.execPath}' program.mjs`,
    'curl http://admin:secret@127.0.0.1:8404/var/',
    'lockstep serve --listen 0.0.0.0:4000 --allow-origin https://app.example',
  ]) {
    assert.equal(hazardIn(script), undefined, script);
  }
});

test('a stubbed program is accepted, but the command that it runs is still checked', () => {
  const options = { stubbed: ['ssh'] };
  assert.equal(hazardIn('ssh root@127.0.0.2 true', options), undefined);
  assert.equal(hazardIn('scp ca.pem root@$host:/etc/lockstep/', { stubbed: ['scp'] }), undefined);
  assert.match(hazardIn('ssh root@127.0.0.2 lockstep member join -', options), /services/);
});
