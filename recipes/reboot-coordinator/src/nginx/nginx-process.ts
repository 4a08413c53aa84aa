/** Tests and reloads the nginx on the PATH. */
import { readdir, readFile, realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type PollClock, pollUntil } from '../balancer/balancer.ts';
import { type CommandResult, failureOf, runProgram } from '../system/shell-command.ts';

export interface NginxContext {
  readonly env: NodeJS.ProcessEnv;
  readonly time: PollClock;
  readonly signal: AbortSignal;
}

const timeoutMs = 20_000;
const outputBytesMax = 64 * 1024 * 1024;

/**
 * Returns the path of nginx's PID file.
 * @throws Error if the configuration is invalid or doesn't include all of these files.
 */
export async function testConfiguration(
  paths: readonly string[],
  context: NginxContext,
): Promise<string> {
  const { output } = await runNginx(['-T'], context);
  const names = output.match(/(?<=^# configuration file ).+(?=:$)/gm) ?? [];
  const included = await Promise.all(names.map((name) => realpath(name).catch(() => name)));
  const unused = paths.find((path) => !included.includes(path));
  if (unused !== undefined)
    throw new Error(`nginx does not use ${unused}; add "include ${unused};" to the upstream block`);
  const { errors: build } = await runNginx(['-V'], context);
  const [, prefix = '/usr/local/nginx'] = /--prefix=(\S+)/.exec(build) ?? [];
  const [, builtIn = 'logs/nginx.pid'] = /--pid-path=(\S+)/.exec(build) ?? [];
  const [, pidFile = builtIn] =
    /^(?:[^#\n]*[;}])?[ \t]*pid\s+["']?([^;"']+?)["']?\s*;/m.exec(output) ?? [];
  return resolve(prefix, pidFile);
}

/** Returns the PID of the master process. @throws Error if nginx is not running. */
export async function findMaster(pidFile: string): Promise<number> {
  const pid = Number(await readOrEmpty(pidFile));
  if ((await titleOf(pid)).startsWith('nginx: master process')) return pid;
  throw new Error(`nginx is not running (no master process in ${pidFile})`);
}

/**
 * Resolves once only new workers accept connections. `nginx -s reload` merely sends a signal, and
 * the master may still reject a configuration that passed the test, for example over a port in use.
 */
export async function reload(pidFile: string, context: NginxContext): Promise<void> {
  const master = await findMaster(pidFile);
  const before = await activeWorkers(master);
  await runNginx(['-s', 'reload'], context);
  const areReplaced = async (): Promise<boolean> => {
    const workers = await activeWorkers(master);
    return workers.length > 0 && !workers.some((pid) => before.includes(pid));
  };
  if (!(await pollUntil(areReplaced, { ...context, withinMs: timeoutMs, everyMs: 200 })))
    throw new Error("nginx did not apply the reload; see nginx's error log");
}

async function runNginx(
  args: readonly string[],
  { env, signal }: NginxContext,
): Promise<CommandResult> {
  const words = ['nginx', ...args];
  const end = await runProgram(words, { env, signal, timeoutMs, outputBytesMax });
  if (end.code === 0) return end;
  // Omit the timestamp and PID so that a repeated error is logged once, and never log the
  // configuration.
  const [, outputTail = end.errors] = /\[emerg\] (?:\d+#\d+: )?(.*)/.exec(end.errors) ?? [];
  throw new Error(`${words.join(' ')}: ${failureOf({ ...end, outputTail })}`);
}

async function activeWorkers(master: number): Promise<number[]> {
  const workers: number[] = [];
  for (const pid of (await readdir('/proc')).map(Number).filter(Number.isInteger)) {
    // An old worker appends "is shutting down" to its title.
    if ((await titleOf(pid)) !== 'nginx: worker process') continue;
    const status = await readOrEmpty(`/proc/${pid}/status`);
    if (status.includes(`\nPPid:\t${master}\n`)) workers.push(pid);
  }
  return workers;
}

async function titleOf(pid: number): Promise<string> {
  return (await readOrEmpty(`/proc/${pid}/cmdline`)).replace(/\0.*/s, '').trim();
}

function readOrEmpty(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}
