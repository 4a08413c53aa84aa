/** Reads how systemd units are set up, also on a host whose root directory is mounted elsewhere. */
import { listFolder, textOf } from './host-files.ts';
import { runProgram } from './shell-command.ts';
import type { SystemContext } from './systemd.ts';

/** In order of precedence. */
const unitFolders = ['etc/systemd/system', 'run/systemd/system', 'usr/lib/systemd/system'];
const systemctlMs = 10_000;

/**
 * Returns the `systemctl` command that keeps a unit from starting at boot, or undefined if it
 * doesn't start. `disable` has no effect on a unit that the OS image enables by a link in /usr/lib.
 */
export async function commandToDisable(
  unit: string,
  context: SystemContext,
): Promise<string | undefined> {
  const { root } = context;
  const state = await unitState(unit, context);
  if (/^(masked|not-found)/.test(state)) return undefined;
  // systemctl reports such a unit as `disabled` or `static`.
  if (await isLinked(unit, root, 'usr/lib/systemd/system')) return `systemctl mask --now ${unit}`;
  const isOn =
    state.startsWith('enabled') ||
    (state !== 'disabled' && (await isLinked(unit, root, 'etc/systemd/system')));
  return isOn ? `systemctl disable --now ${unit}` : undefined;
}

export async function isEnabled(unit: string, context: SystemContext): Promise<boolean> {
  return (await commandToDisable(unit, context)) !== undefined;
}

/** Returns a service's `ExecStart` commands, after its drop-ins. A masked service has none. */
export async function startCommands(service: string, root: string): Promise<string[]> {
  const files = new Map<string, string>();
  for (const folder of unitFolders.toReversed()) {
    if ((await listFolder(root, folder)).includes(service)) files.set('', `${folder}/${service}`);
    for (const name of await listFolder(root, `${folder}/${service}.d`))
      if (name.endsWith('.conf')) files.set(name, `${folder}/${service}.d/${name}`);
  }
  const paths = [...files].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path);
  const texts = await Promise.all(paths.map((path) => textOf(root, path)));
  if (!files.has('') || texts[0] === '') return [];
  const lines = texts.join('\n').replaceAll('\\\n', ' ');
  const commands = [...lines.matchAll(/^\s*ExecStart *=(.*)$/gm)].map(([, one = '']) => one.trim());
  return commands.slice(commands.lastIndexOf('') + 1);
}

/** Returns an empty string if systemctl is missing. */
async function unitState(unit: string, { root, env, signal }: SystemContext): Promise<string> {
  const where = root === '/' ? [] : [`--root=${root}`];
  const words = ['systemctl', ...where, 'is-enabled', unit];
  const end = await runProgram(words, { env, signal, timeoutMs: systemctlMs, graceMs: 1_000 });
  return end.code === undefined ? '' : end.output.trim();
}

async function isLinked(unit: string, root: string, folder: string): Promise<boolean> {
  const wants = (await listFolder(root, folder)).filter((name) => name.endsWith('.wants'));
  const names = await Promise.all(wants.map((name) => listFolder(root, `${folder}/${name}`)));
  return names.flat().includes(unit);
}
