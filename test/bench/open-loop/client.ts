import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { clientArguments } from '../driver-process.ts';
import { adopt } from '../processes.ts';
import type { ClientSetup, Outcome } from './load.ts';

export type CommandLine = readonly [string, ...string[]];

export const nodeClient: CommandLine = [
  process.execPath,
  ...clientArguments,
  fileURLToPath(new URL('client-main.ts', import.meta.url)),
];

const drainMsMax = 60_000;

export interface LoadClient {
  /** Starts a request at each of these times, whether or not earlier requests have ended. */
  offer(times: readonly number[]): Promise<Outcome>;
  stop(): void;
}

export function startClient([program, ...args]: CommandLine, setup: ClientSetup): LoadClient {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  adopt(child);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const stop = (): void => void child.kill('SIGKILL');
  // `offer` reports a process that has exited.
  child.stdin.on('error', () => {}).write(`${JSON.stringify(setup)}\n`);
  return {
    stop,
    async offer(times) {
      child.stdin.write(`${JSON.stringify(times)}\n`);
      const timer = setTimeout(stop, (times.at(-1) ?? Date.now()) - Date.now() + drainMsMax);
      const { done, value } = await lines.next();
      clearTimeout(timer);
      if (done) throw new Error(`a client exited, or was stuck for ${drainMsMax / 1000} s`);
      return JSON.parse(value);
    },
  };
}
