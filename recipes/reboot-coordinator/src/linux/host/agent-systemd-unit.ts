import { join } from 'node:path';
import { runProgram } from '../../system/shell-command.ts';
import { readSmallFile } from '../../system/small-file.ts';
import type { UpdaterContext } from './conflicting-updaters.ts';

/** The unit that Lockstep's packages install. */
const packagedUnit = 'lockstep-reboot-agent.service';
const systemctlMs = 10_000;
/** Unit file states in which the unit doesn't start at boot, unless another unit pulls it in. */
const notEnabledStates = ['disabled', 'enabled-runtime', 'linked', 'linked-runtime', 'transient'];

/**
 * Returns a warning if the agent runs under systemd but won't start after a reboot, which would
 * leave its slot unreleased. Never rejects.
 *
 * @param pid the agent's process ID. If omitted, the packaged unit is checked, provided that it is
 * installed.
 */
export async function disabledUnitWarning(
  context: UpdaterContext,
  pid: number | undefined,
): Promise<string | undefined> {
  const unit = pid === undefined ? packagedUnit : await serviceOf(pid, context);
  if (unit === undefined) return undefined;
  const names = ['MainPID', 'UnitFileState', 'WantedBy', 'RequiredBy', 'TriggeredBy'];
  const { env, signal } = context;
  const words = ['systemctl', 'show', ...names.map((name) => `--property=${name}`), unit];
  const { output } = await runProgram(words, { env, signal, timeoutMs: systemctlMs });
  const properties = new Map(
    output.split('\n').map((line) => [line.replace(/=.*/, ''), line.replace(/^[^=]*=/, '')]),
  );
  // The agent may just be a child process of some other service, such as a test runner.
  if (pid !== undefined && properties.get('MainPID') !== String(pid)) return undefined;
  const state = properties.get('UnitFileState') ?? '';
  const starters = ['WantedBy', 'RequiredBy', 'TriggeredBy'].map((name) => properties.get(name));
  const isStarted = state !== 'enabled-runtime' && starters.some((units) => units);
  if (!notEnabledStates.includes(state) || isStarted) return undefined;
  const advice =
    state === 'transient' ? 'install the agent as a service' : `run "systemctl enable ${unit}"`;
  return `this host's slot will not be released after a reboot because systemd does not start ${unit} at boot (${state}); ${advice}`;
}

/** Returns the system service to which the process belongs. */
async function serviceOf(pid: number, { root }: UpdaterContext): Promise<string | undefined> {
  const text = await readSmallFile(join(root, `proc/${pid}/cgroup`)).catch(() => undefined);
  const [, path = ''] = /^(?:0:|\d+:name=systemd):(\/.*\.service)$/m.exec(text ?? '') ?? [];
  return path.includes('/user@') ? undefined : path.split('/').at(-1) || undefined;
}
