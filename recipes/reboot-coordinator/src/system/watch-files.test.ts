import { watch } from 'node:fs';
import { test } from 'node:test';
import { FakeRoot } from '../../test/support/fake-root.ts';
import { LinuxHost } from '../linux/host/linux-host.ts';

for (const file of ['run/reboot-required', 'boot/vmlinuz-2', 'var/lib/dpkg/status']) {
  test(`a host notices ${file} without a poll`, async (t) => {
    const root = new FakeRoot(t);
    root.write(file.replace(/[^/]+$/, '.keep'));
    const host = new LinuxHost({ root: root.path, env: root.bareEnv });
    // The watch of the host keeps no process alive.
    watch(root.path, { signal: t.signal });
    await new Promise<void>((resolve) => {
      void host.watchNeed(resolve, t.signal).then(() => root.write(file));
    });
  });
}
