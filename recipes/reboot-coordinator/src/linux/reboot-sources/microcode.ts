/** Debian's microcode packages take effect at the next boot, but don't request one. */

import { hasPath, modifiedAt, textOf } from '../../system/host-files.ts';
import { changedInThisBoot } from '../packages/package-state.ts';
import type { Source } from './reboot-source.ts';

const folders: Readonly<Record<string, string>> = {
  GenuineIntel: '/lib/firmware/intel-ucode',
  AuthenticAMD: '/lib/firmware/amd-ucode',
};

/**
 * Asks when the files changed instead of comparing revisions. A processor may reject a newer
 * revision, which would then request a reboot after every boot.
 */
export const microcodeSource: Source = {
  name: 'microcode',
  async ask({ root }) {
    const cpu = await textOf(root, '/proc/cpuinfo');
    const folder = folders[/^vendor_id\s*: (\w+)/m.exec(cpu)?.[1] ?? ''];
    const isGuest =
      /^flags\s*:.* hypervisor\b/m.test(cpu) || (await hasPath(root, '/run/systemd/container'));
    if (folder === undefined || isGuest) return { needed: 'no' };
    const changedAt = await modifiedAt(root, folder);
    return changedAt !== undefined && (await changedInThisBoot(root, changedAt))
      ? { needed: 'yes', reason: 'new microcode is installed' }
      : { needed: 'no' };
  },
};
