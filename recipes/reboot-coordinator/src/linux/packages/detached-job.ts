/** Runs an installation so that nothing that happens to the agent interrupts it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, open, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { oneLine } from '../../system/format-text.ts';
import { readSmallFile, writeSmallFile } from '../../system/small-file.ts';

export interface JobOptions {
  /** Stores the state that a restarted agent needs to find the job. */
  readonly folder: string;
  readonly bootId: () => Promise<string>;
  /**
   * Returns whether the host runs systemd. The job then gets its own scope, because systemd kills
   * all of a service's processes when it stops.
   */
  readonly hasSystemd: () => Promise<boolean>;
}

export interface Job {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** A shell command to run if the program exits with 0. Its exit code is ignored; it may use `$folder`. */
  readonly afterSuccess?: string | undefined;
}

export interface JobResult {
  /** The exit code; undefined if the job was killed. */
  readonly code: number | undefined;
  /** The end of its output, and the path of the full log. */
  readonly outputTail: string;
  /** When the job first started, even if a power failure has interrupted it since. */
  readonly startedAt: number;
}

interface StartRecord {
  readonly name: string;
  readonly bootId: string;
  readonly startedAt: number;
}

const pollMs = 500;
const logBytes = 600;
const logLines = 3;

/**
 * Returns the wrapper script that records the job's PID and exit code. It resets the umask, because
 * the agent's would make installed files unreadable to other users.
 */
function scriptOf({ afterSuccess = ':' }: Job): string {
  return `umask 022
folder=$1
shift
echo $$ >"$folder/pid"
"$@"
code=$?
if [ $code = 0 ]; then ${afterSuccess}; fi
echo $code >"$folder/code"
`;
}

export class DetachedJob {
  readonly #options: JobOptions;

  constructor(options: JobOptions) {
    this.#options = options;
  }

  /**
   * Runs the program once for this name, or again if a boot has interrupted it.
   * @returns undefined if the signal aborts first. @throws Error if the job cannot be started.
   */
  async run(name: string, job: Job, signal: AbortSignal): Promise<JobResult | undefined> {
    const earlier = await this.#readStart();
    if (!(await this.#awaitExit(signal))) return undefined;
    const bootId = await this.#options.bootId();
    const own = earlier?.name === name ? earlier : undefined;
    const hasRun =
      own !== undefined &&
      ((await this.#readNumber('code')) !== undefined ||
        (own.bootId === bootId && (await this.#readNumber('pid')) !== undefined));
    const startedAt = own?.startedAt ?? Date.now();
    if (!hasRun) await this.#start({ name, bootId, startedAt }, job);
    if (!(await this.#awaitExit(signal))) return undefined;
    return {
      code: await this.#readNumber('code'),
      outputTail: await this.#outputTail(),
      startedAt,
    };
  }

  async isRunning(): Promise<boolean> {
    const [started, pid] = [await this.#readStart(), await this.#readNumber('pid')];
    if (pid === undefined || started?.bootId !== (await this.#options.bootId())) return false;
    // Check the command line, because the PID may have been reused. A process that has exited has
    // none.
    const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    return line.includes(join(this.#options.folder, 'run'));
  }

  async #awaitExit(signal: AbortSignal): Promise<boolean> {
    while (await this.isRunning()) {
      if (signal.aborted) return false;
      await sleep(pollMs);
    }
    return true;
  }

  async #start(started: StartRecord, job: Job): Promise<void> {
    const { words, env } = job;
    const { folder, hasSystemd } = this.#options;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    for (const name of ['code', 'pid']) await rm(join(folder, name), { force: true });
    await writeSmallFile(join(folder, 'started'), JSON.stringify(started));
    // Put the script in a file, because systemd-run would expand its variables on the command line.
    await writeSmallFile(join(folder, 'run'), scriptOf(job));
    const scope = [
      'systemd-run',
      '--scope',
      '--quiet',
      '--collect',
      '--description=Lockstep update installation',
    ];
    const [program = '', ...rest] = [
      ...((await hasSystemd()) ? scope : []),
      'sh',
      join(folder, 'run'),
      folder,
      ...words,
    ];
    const log = await open(join(folder, 'log'), 'w', 0o600);
    try {
      const child = spawn(program, rest, {
        env,
        detached: true,
        stdio: ['ignore', log.fd, log.fd],
      });
      await once(child, 'spawn');
      child.unref();
      while ((await this.#readNumber('pid')) === undefined) {
        const hasEnded = child.exitCode !== null || child.signalCode !== null;
        if (hasEnded && (await this.#readNumber('pid')) === undefined)
          throw new Error(
            `${program} failed to start the installation: ${await this.#outputTail()}`,
          );
        await sleep(pollMs / 10);
      }
    } finally {
      await log.close();
    }
  }

  async #readStart(): Promise<StartRecord | undefined> {
    try {
      return JSON.parse(await readFile(join(this.#options.folder, 'started'), 'utf8'));
    } catch {
      return undefined;
    }
  }

  async #readNumber(name: 'pid' | 'code'): Promise<number | undefined> {
    const text = await readSmallFile(join(this.#options.folder, name)).catch(() => undefined);
    return /^\d+\n$/.test(text ?? '') ? Number(text) : undefined;
  }

  async #outputTail(): Promise<string> {
    const path = join(this.#options.folder, 'log');
    const position = Math.max(0, (await stat(path)).size - logBytes);
    const file = await open(path);
    const { buffer, bytesRead } = await file
      .read(Buffer.alloc(logBytes), 0, logBytes, position)
      .finally(() => file.close());
    const lines = buffer.toString('utf8', 0, bytesRead).trim().split('\n').slice(-logLines);
    return `${oneLine(lines.join(' '), logBytes)} (see ${path})`;
  }
}
