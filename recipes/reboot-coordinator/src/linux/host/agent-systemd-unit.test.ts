import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../../test/support/fake-root.ts';
import { disabledUnitWarning } from './agent-systemd-unit.ts';

const signal = new AbortController().signal;
const enabled = 'MainPID=7\nUnitFileState=enabled\nWantedBy=multi-user.target\nTriggeredBy=';
const disabled = 'MainPID=7\nUnitFileState=disabled\nWantedBy=\nTriggeredBy=';

test('disabledUnitWarning warns if systemd runs the agent but does not start it after a reboot', async (t) => {
  const root = new FakeRoot(t);
  const warning = (properties: string, pid: number | undefined = 7) => {
    root.program('systemctl', `echo '${properties}'`);
    return disabledUnitWarning({ root: root.path, env: root.env, signal }, pid);
  };
  assert.equal(await warning(disabled), undefined, 'there is no process 7');
  root.write('proc/7/cgroup', '0::/system.slice/agent.service\n');
  assert.equal(
    await warning(disabled),
    'this host\'s slot will not be released after a reboot because systemd does not start agent.service at boot (disabled); run "systemctl enable agent.service"',
  );
  assert.match(root.callsOf('systemctl').at(-1) ?? '', /^show .* agent\.service$/);
  const runtime = enabled.replace('enabled', 'enabled-runtime');
  assert.match((await warning(runtime)) ?? '', /\(enabled-runtime\)/);
  for (const [what, properties] of [
    ['it is enabled', enabled],
    ['a timer starts it', disabled.replace('TriggeredBy=', 'TriggeredBy=agent.timer')],
    ['the service runs another program', disabled.replace('7', '8')],
    ['systemctl fails', ''],
  ] as const) {
    assert.equal(await warning(properties), undefined, what);
  }
});

test('disabledUnitWarning finds the service of the agent in all kinds of control groups', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', `echo '${disabled}'`);
  const isFound = async (groups: string) => {
    root.write('proc/7/cgroup', groups);
    return (await disabledUnitWarning({ root: root.path, env: root.env, signal }, 7)) !== undefined;
  };
  assert.ok(await isFound('4:memory:/x\n1:name=systemd:/system.slice/agent.service\n0::/\n'));
  assert.ok(!(await isFound('0::/user.slice/user-0.slice/session-3.scope\n')));
  assert.ok(!(await isFound('0::/user.slice/user-0.slice/user@0.service/app.slice/a.service\n')));
});

test('disabledUnitWarning examines the service of the packages if no agent runs', async (t) => {
  const root = new FakeRoot(t);
  root.program('systemctl', `echo '${disabled}'`);
  const warning = await disabledUnitWarning({ root: root.path, env: root.env, signal }, undefined);
  assert.match(warning ?? '', /systemctl enable lockstep-reboot-agent\.service/);
});
