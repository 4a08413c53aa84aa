/**
 * Inhibitor locks, which programs use to ask logind to prevent a shutdown. systemd lets root bypass
 * them.
 */

import { oneLine } from './format-text.ts';
import { hasPath } from './host-files.ts';
import { querySystemd, type SystemContext, showUnits } from './systemd.ts';

interface Inhibitor {
  /** The operations that the lock prevents, separated by colons. */
  readonly what: string;
  readonly mode: string;
  readonly text: string;
}

/** Returns why inhibitor locks forbid a reboot, or may do so; undefined if none does. */
export async function whyInhibited(context: SystemContext): Promise<string | undefined> {
  // systemd 239, as shipped in RHEL 8, doesn't support --no-legend.
  const listed = await querySystemd(['systemd-inhibit', '--list'], context);
  if ('fault' in listed) {
    if (!(await canHaveInhibitors(context))) return undefined;
    return `cannot check for inhibitor locks (${listed.fault}); start systemd-logind.service or set --reboot-command`;
  }
  const inhibitors = [...parseLegacyList(listed.value), ...parseTable(listed.value)];
  // Since systemd 257, `block-weak` is the mode that `block` was before.
  const found = inhibitors.find(
    ({ what, mode }) => /\bshutdown\b/.test(what) && /^block/.test(mode),
  );
  return found && `an inhibitor lock is blocking the reboot: ${oneLine(found.text, 200)}`;
}

/**
 * Returns whether the host can have inhibitor locks at all. They need systemd and D-Bus, which a
 * minimal system may lack.
 */
async function canHaveInhibitors(context: SystemContext): Promise<boolean> {
  if (!(await hasPath(context.root, '/run/systemd/system'))) return false;
  const bus = await showUnits(['dbus.socket'], ['LoadState'], context);
  return 'fault' in bus || bus.value[0]?.LoadState !== 'not-found';
}

/**
 * Parses `systemd-inhibit --list` from systemd 239 and earlier, which prints four lines for each
 * lock.
 */
function parseLegacyList(list: string): Inhibitor[] {
  const found = list.matchAll(/^ *Who: .*\n *What: (.*)\n[\s\S]*?^ *Mode: (.*)$/gm);
  return [...found].map(([text, what = '', mode = '']) => ({ what, mode, text }));
}

/**
 * Parses the table that systemd 240 and later print. If a row isn't aligned with the header, the
 * whole row is used as its `what`.
 */
function parseTable(list: string): Inhibitor[] {
  const [head = ''] = /^WHO .*$/m.exec(list) ?? [];
  const column = head.indexOf(' WHAT ');
  return [...list.matchAll(/^.* (block|block-weak) *$/gm)].map(([text, mode = '']) => {
    const isAligned = column > 0 && text.lastIndexOf(mode) === head.indexOf('MODE');
    const what = isAligned ? (/^ (\S+)/.exec(text.slice(column))?.[1] ?? text) : text;
    return { what, mode, text };
  });
}
