import { spawn } from 'node:child_process';
import type { Driver } from './driver-process.ts';
import type { LockJob } from './drivers/job.ts';
import { goProgram } from './go-program.ts';
import type { Endpoint } from './model.ts';
import { adopt, finished } from './processes.ts';
import { Samples } from './statistics.ts';

/**
 * Returns the program that uses the locks of etcd's Go client, if Go and the client are installed.
 */
export function goLocks(): string | undefined {
  return goProgram(
    'go-locks',
    "the locks of etcd's Go client are not measured; on Debian run: apt-get install golang-go golang-etcd-server-dev",
  );
}

/** Starts workers that acquire and release their locks repeatedly. */
export function startGoLocks(
  program: string,
  { endpoint, workers, rate, taskMs, isContended }: Omit<LockJob, 'kind' | 'style'>,
): Driver {
  const mode = isContended ? 'contend' : 'cycles';
  const child = spawn(program, [mode, addressOf(endpoint), ...[workers, rate, taskMs].map(String)]);
  adopt(child);
  const end = finished(child);
  return {
    pids: [child.pid ?? -1],
    async stop(window) {
      child.stdin.end();
      const samples = parse(await end);
      return { ...samples.within(window), answeredPuts: samples.count * 2, otherWritesMax: 0 };
    },
  };
}

/** Passes a lock back and forth between two clients. */
export async function goHandOver(
  program: string,
  endpoints: readonly Endpoint[],
  count: number,
): Promise<{ p50Ms: number; p99Ms: number }> {
  const addresses = endpoints.map(addressOf).join(',');
  const child = spawn(program, ['hand-over', addresses, String(count)]);
  adopt(child);
  return parse(await finished(child)).within({ fromMs: 0, toMs: Number.POSITIVE_INFINITY });
}

function addressOf({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}

function parse({ output, exitCode }: { output: string; exitCode: number | null }): Samples {
  if (exitCode !== 0) throw new Error(`go-locks exited with code ${exitCode}: ${output}`);
  const samples = new Samples();
  for (const line of output.trim().split('\n')) {
    const [endMs = Number.NaN, latencyMs = Number.NaN] = line.split('\t').map(Number);
    samples.add(endMs, latencyMs);
  }
  return samples;
}
