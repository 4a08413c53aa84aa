import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { securityUpdatesSource } from './security-updates.ts';

function ask(t, script, policy = '') {
  const root = new FakeRoot(t);
  root.program('apt-get', script);
  root.write('policy', policy);
  root.program('apt-cache', `cat ${root.path}/policy`);
  return securityUpdatesSource().ask({
    root: root.path,
    env: root.env,
    signal: t.signal,
    timeoutMs: 10_000,
  });
}

test("only upgrades from Debian's and Ubuntu's security archives count", async (t) => {
  const lines = [
    'Inst libssl3 [3.0.15-1] (3.0.16-1 Debian-Security:12/stable-security [amd64])',
    'Inst curl [8.5.0-2] (8.5.0-3 Ubuntu:24.04/noble-updates, Ubuntu:24.04/noble-security [amd64])',
    'Inst mod-security [2.9] (3.0 Debian:12.9/stable [amd64])',
    'Inst new-dependency (1 Debian-Security:12/stable-security [all])',
  ];
  assert.deepEqual(await ask(t, lines.map((line) => `echo '${line}'`).join('\n')), {
    needed: 'no',
    uninstalled: ['libssl3=3.0.15-1', 'curl=8.5.0-2'],
  });
});

test('a security update counts even if a newer ordinary one hides it, or it is kept back', async (t) => {
  const version = (line, suite) =>
    `${line} 500\n        500 http://mirror ${suite}/main all Packages\n`;
  const policy = [
    `shop:\n  Candidate: 3\n${version('     3', 'stable')}${version('     2', 'stable-security')}${version(' *** 1', 'old')}`,
    `fixed:\n  Candidate: 3\n${version('     3', 'stable')}${version(' *** 2', 'stable-security')}`,
    `pinned:\n  Candidate: 2\n${version('     3', 'stable-security')}${version('     2', 'stable')}${version(' *** 1', 'old')}`,
    `kept:\n  Candidate: 2\n${version('     2', 'stable-security')}${version(' *** 1', 'stable')}`,
  ];
  const plan = `echo 'The following packages have been kept back:'; echo '  kept pinned'
    echo 'Inst shop [1] (3 Debian:12/stable [all])'; echo 'Inst fixed [2] (3 Debian:12/stable [all])'`;
  assert.deepEqual((await ask(t, plan, policy.join(''))).uninstalled, ['shop=1', 'kept=1']);
});

test('a simulation that fails is repeated only if it could succeed without a change', async (t) => {
  for (const [error, calls] of [
    ['E: Unmet dependencies.', 1],
    ['E: Dynamic MMap ran out of room.', 2],
  ]) {
    const root = new FakeRoot(t);
    root.program('apt-get', `echo '${error}' >&2; exit 100`);
    const source = securityUpdatesSource();
    const context = { root: root.path, env: root.env, signal: t.signal, timeoutMs: 10_000 };
    for (const _ of [1, 2]) assert.ok((await source.ask(context)).unchecked.includes(error));
    assert.equal(root.callsOf('apt-get').length, calls);
  }
});

test('a failed simulation proves nothing about updates, and is no reason to reboot', async (t) => {
  const { needed, unchecked } = await ask(t, 'echo unmet dependencies; exit 100');
  assert.equal(needed, 'no');
  assert.match(unchecked, /^apt-get -s: exit code 100/);
});
