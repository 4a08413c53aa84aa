import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { decodeHost, encodeHost } from '../policy/records/stored-host.ts';
import { activeMounts, checkMounts } from './systemd-mounts-check.ts';

function hostWith(t, mounts, fstab = '') {
  const root = new FakeRoot(t);
  root.write('etc/fstab', fstab);
  const blocks = Object.entries(mounts).map(([name, unit]) =>
    Object.entries({
      Id: `${name}.mount`,
      Where: `/${name}`,
      What: `/dev/${name}`,
      LoadState: 'loaded',
      ActiveState: 'active',
      ...unit,
    })
      .map(([property, value]) => `${property}=${value}\n`)
      .join(''),
  );
  root.write('units', blocks.join('\n'));
  root.program('systemctl', `cat ${root.path}/units`);
  root.program(
    'lsblk',
    `echo 'RM="0" TRAN=""'; case "$*" in *usb) echo 'RM="0" TRAN="usb"';; esac`,
  );
  return { root: root.path, env: root.env, signal: t.signal };
}

const nofail = { WantedBy: 'local-fs.target' };

test('only fixed, local file systems that are mounted at boot are recorded', async (t) => {
  const host = hostWith(t, {
    var: { RequiredBy: 'nginx.service local-fs.target' },
    data: nofail,
    native: { WantedBy: 'multi-user.target' },
    noauto: { RequiredBy: 'backup.service' },
    automount: { ...nofail, TriggeredBy: 'automount.automount' },
    nfs: { WantedBy: 'multi-user.target', After: 'network.target remote-fs-pre.target' },
    usb: nofail,
    missing: { ...nofail, ActiveState: 'failed' },
  });
  assert.deepEqual(await activeMounts(host), {
    names: ['data.mount', 'native.mount', 'var.mount'],
  });
});

test('a missing mount fails the check, unless it is no longer meant to be mounted', async (t) => {
  const check = (data) => checkMounts(['data.mount'], hostWith(t, { data }));
  assert.deepEqual(await check(nofail), { isHealthy: true });
  assert.deepEqual(await check({ ActiveState: 'inactive' }), { isHealthy: true });
  const missing = {
    ...nofail,
    ActiveState: 'inactive',
    ConditionResult: 'no',
    ConditionTimestampMonotonic: 0,
  };
  assert.deepEqual(await check({ ...missing, LoadState: 'masked' }), { isHealthy: true });
  assert.deepEqual(await check({ ...missing, ConditionTimestampMonotonic: 9 }), {
    isHealthy: true,
  });
  const { why } = await check(missing);
  assert.match(why, /^file systems are no longer mounted: \/data \(inactive\); mount them/);
});

test('a volume that was taken out of fstab is not missing, even before a daemon-reload', async (t) => {
  const data = { ...nofail, ActiveState: 'inactive', SourcePath: '/etc/fstab' };
  for (const [line, NeedDaemonReload, isHealthy] of [
    ['', 'yes', true],
    ['#/dev/data /data ext4 nofail', 'yes', true],
    ['/dev/data /data ext4 nofail,noauto', 'yes', true],
    ['/dev/data\t/data/ ext4 nofail', 'yes', false],
    ['/dev/data /link-to-data ext4 nofail', 'no', false],
  ]) {
    const fstab = `/dev/root / ext4 defaults\n${line}\n`;
    const host = hostWith(t, { data: { ...data, NeedDaemonReload } }, fstab);
    assert.equal((await checkMounts(['data.mount'], host)).isHealthy, isHealthy, line);
  }
});

test('mounts are stored apart from the services, where 1.8 would fail them', () => {
  const units = { services: ['ssh.service'], mounts: ['data.mount'] };
  const grant = { id: 'g', at: 1, startBy: 2, ...units };
  const host = decodeHost({
    id: 'h',
    group: 'web',
    via: 'agent',
    state: 'verifying',
    since: 1,
    slot: grant,
    ...units,
  });
  const all = ['ssh.service', 'data.mount'];
  assert.deepEqual([host.services, host.phase.slot.services], [all, all]);
  const stored = encodeHost(host);
  assert.deepEqual(
    [stored.slot, stored.services, stored.mounts],
    [grant, units.services, units.mounts],
  );
  assert.equal(encodeHost({ ...host, services: undefined }).mounts, undefined);
});
