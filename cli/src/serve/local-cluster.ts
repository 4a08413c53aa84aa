import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { parseAddress } from '@lockstep/client/internal/base';
import { cliInvocation, cliScript } from '../framework/cli-invocation.ts';
import { type Context, exitCodes, print, warn } from '../framework/index.ts';
import { killCommand, quotedArgument } from '../framework/shell-syntax.ts';
import { tryListen } from '../framework/try-listen.ts';
import type { PlannedMember } from './dev-members.ts';
import { nextSteps } from './dev-next-steps.ts';

const restartMsMin = 1_000;
const restartMsMax = 10_000;
/** After a member has run for this long, the restart delay is reset. */
const stableMs = 10_000;

/** Runs each member in a child process. Without `directory`, the data is temporary. */
export async function runLocalCluster(
  context: Context,
  members: readonly PlannedMember[],
  directory: string | undefined,
  restart: boolean,
): Promise<number> {
  const { io } = context;
  await checkPorts(members);
  const dataDir = resolve(directory ?? (await mkdtemp(join(tmpdir(), 'lockstep-dev-'))));
  const cluster = new LocalCluster(context, dataDir, restart);
  const stopped = new Promise<void>((done) => {
    const release = io.onStop(() => {
      release();
      done();
    });
  });
  try {
    const kept = directory === undefined ? ' (removed on exit)' : '';
    await print(io, `Starting ${members.length} members; data in ${dataDir}${kept}\n`);
    const failed = cluster.start(members).then(() => cluster.lost);
    await Promise.race([stopped, failed]);
    await print(io, 'Stopping all members.\n');
    return exitCodes.ok;
  } finally {
    await cluster.stop();
    if (directory === undefined) await rm(dataDir, { recursive: true, force: true });
  }
}

/**
 * Checks that the ports are free before the members start, because a member's own error would
 * suggest flags that only `serve` has.
 */
async function checkPorts(members: readonly PlannedMember[]): Promise<void> {
  const addresses = members.flatMap(({ address, peerAddress }) => [address, peerAddress]);
  for (const { host, port } of addresses.flatMap((address) => parseAddress(address) ?? [])) {
    if ((await tryListen(host, port))?.code !== 'EADDRINUSE') continue;
    throw new Error(
      `a port is already in use, and the members need every port from ${addresses[0]} to ` +
        `${addresses.at(-1)}. Stop the other process (perhaps a member started by "npm start"), ` +
        'or choose different ports with --base-port',
    );
  }
}

class LocalCluster {
  readonly #context: Context;
  readonly #dataDir: string;
  readonly #restart: boolean;
  readonly #children = new Map<string, Child>();
  readonly #restartTimers = new Set<NodeJS.Timeout>();
  #stopping = false;
  #fail: (error: Error) => void = () => {};
  /** Rejects if a member cannot be restarted. */
  readonly lost: Promise<never>;

  constructor(context: Context, dataDir: string, restart: boolean) {
    this.#context = context;
    this.#dataDir = dataDir;
    this.#restart = restart;
    this.lost = new Promise((_, reject) => {
      this.#fail = reject;
    });
    // Avoid an unhandled rejection while `dev` does not wait for it yet.
    this.lost.catch(() => {});
  }

  /** Resolves when all members are ready. Rejects if a member exits before. */
  async start(members: readonly PlannedMember[]): Promise<void> {
    await Promise.all(members.map((member) => this.#run(member, restartMsMin)));
    const { io } = this.#context;
    const endpoints = members.map(({ address }) => address).join(',');
    const [first] = this.#children.values();
    const afterKill = this.#restart
      ? `the member restarts after ${restartMsMin / 1000} s`
      : 'the member stays down';
    const steps = nextSteps({
      command: cliInvocation(io.env),
      endpoints,
      pid: first?.pid,
      afterKill,
    });
    await print(
      io,
      `\nThe cluster is up. Press Ctrl-C to stop all members.
Console: http://${members[0]?.address}/

In another shell:
${steps}`,
    );
  }

  async #run(member: PlannedMember, pauseMs: number): Promise<void> {
    const { io } = this.#context;
    const startedAt = performance.now();
    const child = startChild(this.#commandLine(member), {
      line: (line) => io.stderr.write(`[${member.name}] ${line}\n`),
    });
    this.#children.set(member.name, child);
    child.ended.then(
      ({ how, wasReady }) => {
        if (this.#stopping) return;
        const stable = performance.now() - startedAt >= stableMs;
        if (wasReady) this.#onMemberExit(member, how, stable ? restartMsMin : pauseMs);
      },
      (error: Error) => this.#fail(error),
    );
    await child.ready;
    await print(
      io,
      `  ${member.name}  ${member.address}  pid ${child.pid}   ${killCommand(child.pid)}\n`,
    );
  }

  #onMemberExit(member: PlannedMember, how: string, pauseMs: number): void {
    const { io } = this.#context;
    if (!this.#restart) {
      const words = this.#commandLine(member)
        .map((word) => quotedArgument(word))
        .join(' ');
      warn(
        io,
        `member ${member.name} exited (${how}); to start it again:\n  ${cliInvocation(io.env)} ${words}`,
      );
      return;
    }
    warn(io, `member ${member.name} exited (${how}); restarting it in ${pauseMs / 1000} s`);
    const pause = setTimeout(() => {
      this.#restartTimers.delete(pause);
      this.#run(member, Math.min(2 * pauseMs, restartMsMax)).catch((error: Error) => {
        if (!this.#stopping) this.#fail(error);
      });
    }, pauseMs);
    this.#restartTimers.add(pause);
  }

  #commandLine({ name, flags }: PlannedMember): string[] {
    return ['serve', ...flags, '--data-dir', join(this.#dataDir, name)];
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    for (const pause of this.#restartTimers) clearTimeout(pause);
    await Promise.all([...this.#children.values()].map((child) => child.stop()));
  }
}

interface ChildExit {
  /** How the process ended, such as "signal SIGKILL" or "exit code 1". */
  readonly how: string;
  readonly wasReady: boolean;
}

interface Child {
  readonly pid: number | undefined;
  /** Resolves when the member is ready. Rejects with its last line of output if it exits before. */
  readonly ready: Promise<void>;
  readonly ended: Promise<ChildExit>;
  /** Sends SIGTERM, then SIGKILL after a timeout, and waits for the process to exit. */
  stop(): Promise<void>;
}

const stopMsMax = 20_000;

/** Starts the CLI in a child process with other arguments. */
function startChild(
  args: readonly string[],
  { line }: { readonly line: (line: string) => void },
): Child {
  const script = cliScript();
  const command = script === undefined ? [] : [...process.execArgv, script];
  const process_ = spawn(process.execPath, [...command, ...args], {
    // Standard output only has instructions for users; log messages are on standard error.
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    // A separate process group, so that Ctrl-C does not reach the child, which `stop` terminates.
    detached: true,
  });
  let wasReady = false;
  let lastLine = '';
  if (process_.stderr !== null) {
    createInterface({ input: process_.stderr }).on('line', (text) => {
      lastLine = text;
      line(text);
    });
  }
  const ended = new Promise<ChildExit>((resolve, reject) => {
    process_.once('error', reject);
    // Unlike 'exit', 'close' is emitted after the last output.
    process_.once('close', (code, signal) => {
      resolve({ how: signal === null ? `exit code ${code}` : `signal ${signal}`, wasReady });
    });
  });
  const ready = new Promise<void>((resolve, reject) => {
    process_.on('message', () => {
      wasReady = true;
      resolve();
    });
    ended.then(
      ({ how }) => reject(new Error(`a member failed to start (${how}): ${lastLine}`)),
      reject,
    );
  });
  // Avoid an unhandled rejection if the caller awaits only `ended`.
  ready.catch(() => {});
  return {
    pid: process_.pid,
    ready,
    ended,
    async stop() {
      if (process_.exitCode !== null || process_.signalCode !== null) return;
      process_.kill('SIGTERM');
      const late = setTimeout(() => process_.kill('SIGKILL'), stopMsMax);
      await ended.catch(() => {});
      clearTimeout(late);
    },
  };
}
