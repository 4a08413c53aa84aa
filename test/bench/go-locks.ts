import { spawn, spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Driver } from './driver-process.ts';
import type { LockJob } from './drivers/job.ts';
import type { Endpoint } from './model.ts';
import { adopt, finished, scratchDirectory } from './processes.ts';
import { Samples } from './statistics.ts';

const source = fileURLToPath(new URL('go-locks.go', import.meta.url));
/** The folder in which Debian installs the sources of Go packages. */
const goPath = '/usr/share/gocode';

let built: { readonly program: string | undefined } | undefined;

/**
 * Returns the program that uses the locks of etcd's Go client; undefined if Go or the client is not installed. The
 * first call builds the program.
 */
export function goLocks(): string | undefined {
  built ??= { program: build() };
  return built.program;
}

function build(): string | undefined {
  const program = join(scratchDirectory(tmpdir()), 'go-locks');
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: goPath };
  const { status } = spawnSync('go', ['build', '-o', program, source], { env });
  if (status === 0) return program;
  console.error(
    "bench: the locks of etcd's Go client are not measured; on Debian run: apt-get install golang-go golang-etcd-server-dev",
  );
  return undefined;
}

/** Starts workers that acquire and release their locks repeatedly. */
export function startGoLocks(
  program: string,
  { endpoint, workers, rate, isContended }: Omit<LockJob, 'kind' | 'style'>,
): Driver {
  const mode = isContended ? 'contend' : 'cycles';
  const child = spawn(program, [mode, addressOf(endpoint), String(workers), String(rate)]);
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
