/** Gives loopback connections the round-trip time of a real network. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { goProgram } from './go-program.ts';
import { adopt } from './processes.ts';

export interface DelayProxy {
  /** Returns the address at which the proxy forwards to a target. */
  addressOf(target: string): string;
  stop(): void;
}

export const noDelay: DelayProxy = { addressOf: (target) => target, stop: () => {} };

export function delayProgram(): string | undefined {
  return goProgram(
    'delay-proxy',
    'skipping the rows with network latency; on Debian run: apt-get install golang-go',
  );
}

export async function startDelayProxy(
  targets: readonly string[],
  roundTripMs: number,
): Promise<DelayProxy> {
  const program = delayProgram();
  if (program === undefined) throw new Error('the delay proxy needs Go');
  const child = spawn(program, [String(roundTripMs * 500), ...targets], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  adopt(child);
  const signal = AbortSignal.timeout(10_000);
  const [line] = await once(createInterface(child.stdout), 'line', { signal });
  const addresses = String(line).split(' ');
  return {
    addressOf: (target) => addresses[targets.indexOf(target)] ?? target,
    stop: () => child.stdin.end(),
  };
}
