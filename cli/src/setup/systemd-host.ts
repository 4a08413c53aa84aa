/** The host that `init` and `join` set up. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Io } from '../framework/index.ts';
import { type Paths, pathsBelow } from '../host-files/paths.ts';

export interface Machine {
  readonly paths: Paths;
  readonly isRoot: boolean;
  readonly hasSystemd: boolean;
  /** Returns the output of a program. @throws Error with its message if it fails. */
  run(program: string, ...words: string[]): Promise<string>;
}

export const memberUnit = 'lockstep.service';
export const agentUnit = 'lockstep-reboot-agent.service';
const programMsMax = 120_000;

export function thisMachine(env: Io['env']): Machine {
  return {
    paths: pathsBelow('/'),
    isRoot: process.getuid?.() === 0,
    hasSystemd: existsSync('/run/systemd/system'),
    async run(program, ...words) {
      try {
        return (await promisify(execFile)(program, words, { env, timeout: programMsMax })).stdout;
      } catch (error) {
        const { stderr, message } = error as Error & { stderr?: string };
        throw new Error(`${program} ${words.join(' ')}: ${stderr?.trim() || message.trim()}`);
      }
    },
  };
}

export function requireRoot({ isRoot, paths }: Machine): void {
  if (!isRoot)
    throw new Error(`this command writes to ${paths.settings}: run it as root or with sudo`);
}

export async function requireUnit(machine: Machine, unit: string): Promise<void> {
  if (!machine.hasSystemd)
    throw new Error(
      'this host is not running systemd: set it up manually, as described in the documentation',
    );
  await machine.run('systemctl', 'cat', unit).catch(() => {
    throw new Error(
      `${unit} is not installed on this host: install the Debian package, the RPM or the archive`,
    );
  });
}

export function isActive(machine: Machine, unit: string): Promise<boolean> {
  return succeeds(machine.run('systemctl', 'is-active', '--quiet', unit));
}

export function isEnabled(machine: Machine, unit: string): Promise<boolean> {
  return succeeds(machine.run('systemctl', 'is-enabled', '--quiet', unit));
}

/** Unlike `isActive`, this includes a service that is starting or waiting to be restarted. */
export async function isStarted(machine: Machine, unit: string): Promise<boolean> {
  const state = await machine.run('systemctl', 'show', '--property=ActiveState', '--value', unit);
  return !['inactive', 'failed'].includes(state.trim());
}

function succeeds(run: Promise<string>): Promise<boolean> {
  return run.then(
    () => true,
    () => false,
  );
}

/** Enables and starts a service, but doesn't wait for startup, which has no timeout. */
export async function startUnit(machine: Machine, unit: string): Promise<void> {
  await machine.run('systemctl', 'daemon-reload');
  await machine.run('systemctl', 'enable', '--now', '--no-block', unit);
}

/**
 * Stops a service. This also ends a restart loop, which would keep taking the ports and the data
 * directory.
 */
export async function stopUnit(machine: Machine, unit: string): Promise<void> {
  await machine.run('systemctl', 'stop', unit);
}

export async function hasExited(machine: Machine, unit: string): Promise<boolean> {
  const result = await machine.run('systemctl', 'show', '--property=Result', '--value', unit);
  return result.trim() !== 'success';
}

/** Returns the last lines of a service's log, for an error message. */
export async function logOf(machine: Machine, unit: string): Promise<string> {
  const words = ['--unit', unit, '--lines', '6', '--output', 'cat', '--no-pager'];
  const lines = (await machine.run('journalctl', ...words).catch(() => '')).trim();
  return lines === '' ? '' : `\n  last lines of its log:\n${lines.replace(/^/gm, '    ')}`;
}
