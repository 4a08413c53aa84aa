import { livingProcess } from '@lockstep/client/internal/node';
import type { RunReply } from '../../agent/runs/local-runs.ts';
import { oneLine } from '../../system/format-text.ts';
import { StateDirectory } from '../agent/state-directory.ts';
import { identifyProcess, isAlive, monotonicMs, type RunFile, RunFiles } from './run-files.ts';

const labelCharactersMax = 200;

/** The side of {@link RunFiles} that `lockstep reboot run` uses. */
export class RunCaller {
  readonly #files: RunFiles;
  readonly #id = `${Date.now()}-${process.pid}`;
  #run: RunFile;

  private constructor(files: RunFiles, run: RunFile) {
    this.#files = files;
    this.#run = run;
  }

  /** Asks the local agent for a slot. @throws Error if no agent can take the request. */
  static async submit(stateDirectory: string, label: string): Promise<RunCaller> {
    const files = new RunFiles(stateDirectory);
    const caller = await identifyProcess(process.pid);
    if (caller === undefined || !(await isAlive(await files.agent()))) {
      const { runningPid } = await StateDirectory.inspect(stateDirectory);
      throw new Error(
        runningPid === undefined
          ? `no reboot agent is running with state directory ${stateDirectory}; try again if this host is still booting, or else start the agent or add this host to a fleet with "lockstep reboot join TOKEN"`
          : 'the reboot agent on this host is still starting, or is older than 1.5; after an upgrade, run: systemctl restart lockstep-reboot-agent',
      );
    }
    if (await isInsideRun(files))
      throw new Error(
        'this is already inside "lockstep reboot run", so it would wait forever; run the command directly',
      );
    const run = new RunCaller(files, { label: oneLine(label, labelCharactersMax), caller });
    await run.#update({ submittedAt: monotonicMs() });
    return run;
  }

  async hasAgent(): Promise<boolean> {
    return isAlive(await this.#files.agent());
  }

  latestReply(): Promise<RunReply | undefined> {
    return this.#files.reply(this.#id);
  }

  /** From now on, the agent holds the slot for as long as this process exists. */
  async recordCommand(pid: number): Promise<void> {
    await this.#update({ command: await identifyProcess(pid) });
  }

  recordExit(error: string | undefined): Promise<void> {
    return this.#update({ hasExited: true, exitedAt: monotonicMs(), error });
  }

  /** Withdraws a run whose command has not started. */
  withdraw(): Promise<void> {
    return this.#files.remove(this.#id);
  }

  #update(change: Partial<RunFile>): Promise<void> {
    this.#run = { ...this.#run, ...change };
    return this.#files.write(`${this.#id}.run`, this.#run);
  }
}

/** Follows the parent processes, because `sudo` would drop an environment variable. */
async function isInsideRun(files: RunFiles): Promise<boolean> {
  const commands = new Set<number | undefined>();
  for (const id of await files.ids()) {
    const { command } = (await files.run(id)) ?? {};
    if (await isAlive(command)) commands.add(command?.pid);
  }
  for (let pid = process.pid; pid > 1; pid = (await livingProcess(String(pid)))?.parent ?? 0) {
    if (commands.has(pid)) return true;
  }
  return false;
}
