import { watch } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import {
  isFinal,
  type LocalRun,
  type LocalRuns,
  mayReplace,
  type RunReply,
} from '../../agent/runs/local-runs.ts';
import { identifyProcess, isAlive, monotonicMs, RunFiles } from './run-files.ts';

/** The agent's side of {@link RunFiles}. */
export class RunInbox implements LocalRuns {
  readonly #files: RunFiles;
  /** Serializes the replies of the agent's main loop and its dispatcher. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(stateDirectory: string) {
    this.#files = new RunFiles(stateDirectory);
  }

  async open(onChange: () => void, signal: AbortSignal): Promise<void> {
    const agent = await identifyProcess(process.pid);
    if (agent === undefined) return;
    await mkdir(this.#files.directory, { recursive: true, mode: 0o700 });
    await this.#files.write('agent', agent);
    // Without the watch, the agent finds a new run at its next poll.
    watch(this.#files.directory, { signal, persistent: false }, (_, name) => {
      if (name?.endsWith('.run')) onChange();
    }).on('error', () => {});
  }

  async list(): Promise<LocalRun[]> {
    const runs = await Promise.all((await this.#files.ids()).map((id) => this.#read(id)));
    return runs.filter((run) => run !== undefined);
  }

  reply(id: string, reply: RunReply): Promise<void> {
    const written = this.#writing.then(async () => {
      const [run, last] = [await this.#files.run(id), await this.#files.reply(id)];
      if (run !== undefined && mayReplace(last, reply))
        await this.#files.write(`${id}.reply`, reply);
    });
    this.#writing = written.catch(() => {});
    return written;
  }

  /** Returns undefined for a run that is over, and removes its files once the caller is gone. */
  async #read(id: string): Promise<LocalRun | undefined> {
    const isAbandoned = !(await isAlive((await this.#files.run(id))?.caller));
    // Read the file again, because the caller may have written it just before it died.
    const [run, reply] = [await this.#files.run(id), await this.#files.reply(id)];
    const isOver =
      (reply !== undefined && isFinal(reply)) || (isAbandoned && run?.command === undefined);
    if (run === undefined || isOver)
      return isAbandoned ? void (await this.#files.remove(id)) : undefined;
    // The times of a caller that is gone may be from an earlier boot.
    const msSince = (at: number | undefined): number | undefined =>
      at === undefined || isAbandoned ? undefined : monotonicMs() - at;
    const ages = { submittedMsAgo: msSince(run.submittedAt), exitedMsAgo: msSince(run.exitedAt) };
    const known = { id, label: run.label, isAbandoned, ...ages };
    if (run.hasExited === true) return { ...known, stage: 'exited', error: run.error };
    if (isAbandoned && !(await isAlive(run.command)))
      return {
        ...known,
        stage: 'exited',
        error: "the command's exit code is unknown because its caller was killed",
      };
    return {
      ...known,
      stage: run.command !== undefined || reply?.kind === 'start' ? 'started' : 'waiting',
    };
  }
}
