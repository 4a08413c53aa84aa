import { join } from 'node:path';
import type { RivalContext } from './rivals.ts';
import { runProgram } from './shell-command.ts';
import { readSmallFile } from './small-file.ts';

/** The service of the packages. */
const packaged = 'lockstep-reboot-agent.service';
const systemctlMs = 10_000;
/** States of a unit file that starts nothing after a reboot, unless another unit does. */
const lostStates = ['disabled', 'enabled-runtime', 'linked', 'linked-runtime', 'transient'];

/**
 * Returns a warning if systemd runs the agent, but does not start it after a reboot: then nobody releases the slot of the
 * host. Never rejects.
 *
 * @param pid the process of the agent. Without one, the service of the packages is examined, if it is installed.
 */
export async function disabledService(
  context: RivalContext,
  pid: number | undefined,
): Promise<string | undefined> {
  const unit = pid === undefined ? packaged : await serviceOf(pid, context);
  if (unit === undefined) return undefined;
  const names = ['MainPID', 'UnitFileState', 'WantedBy', 'RequiredBy', 'TriggeredBy'];
  const { env, signal } = context;
  const words = ['systemctl', 'show', ...names.map((name) => `--property=${name}`), unit];
  const { output } = await runProgram(words, { env, signal, timeoutMs: systemctlMs });
  const properties = new Map(
    output.split('\n').map((line) => [line.replace(/=.*/, ''), line.replace(/^[^=]*=/, '')]),
  );
  // The program that runs the agent may be a service itself, such as one for tests.
  if (pid !== undefined && properties.get('MainPID') !== String(pid)) return undefined;
  const state = properties.get('UnitFileState') ?? '';
  const starters = ['WantedBy', 'RequiredBy', 'TriggeredBy'].map((name) => properties.get(name));
  const isStarted = state !== 'enabled-runtime' && starters.some((units) => units);
  if (!lostStates.includes(state) || isStarted) return undefined;
  const advice =
    state === 'transient' ? 'install the agent as a service' : `run "systemctl enable ${unit}"`;
  return `this host's slot will not be released after a reboot because systemd does not start ${unit} at boot (${state}); ${advice}`;
}

/** Returns the system service to which the process belongs. */
async function serviceOf(pid: number, { root }: RivalContext): Promise<string | undefined> {
  const text = await readSmallFile(join(root, `proc/${pid}/cgroup`)).catch(() => undefined);
  const [, path = ''] = /^(?:0:|\d+:name=systemd):(\/.*\.service)$/m.exec(text ?? '') ?? [];
  return path.includes('/user@') ? undefined : path.split('/').at(-1) || undefined;
}
