/**
 * Active health checks for open-source nginx: keeps its server lists in line with the agents'
 * health ports.
 */
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { type PollClock, realTime } from '../balancer/balancer.ts';
import type { AppliedState } from '../balancer/nginx-report.ts';
import { markOnlyNginx } from '../balancer/only-nginx.ts';
import { applicationMachineId, readMachineId } from '../system/machine-id.ts';
import { type PollResult, pollAgent } from './agent-health.ts';
import { findMaster, type NginxContext, reload, testConfiguration } from './nginx-process.ts';
import { isModified, readServerFile, type ServerFile, writeServerFile } from './server-file.ts';
import { ServerHealth } from './server-health.ts';
import { isUp, type ServerList, serversIn, withMarks } from './server-list.ts';

export interface NginxPollerOptions {
  /** One server list per upstream. */
  readonly paths: readonly string[];
  readonly healthPort: number;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
  /** Called in every round for as long as the problem lasts. */
  readonly warn: (line: string) => void;
  readonly time?: PollClock | undefined;
}

const pollMs = 1_000;
const retryMs = 5_000;

export class NginxPoller {
  readonly #options: NginxPollerOptions;
  readonly #context: NginxContext;
  #health = new Map<string, ServerHealth>();
  #ownId: string | undefined;
  /** What nginx is running. Unknown before the first reload and after an error. */
  #applied: { readonly lists: readonly ServerList[]; readonly pidFile: string } | undefined;

  constructor(options: NginxPollerOptions) {
    const { env, signal, time = realTime } = options;
    this.#options = options;
    this.#context = { env, signal, time };
  }

  /** Runs until the signal aborts. @throws Error if the setup is invalid at the start. */
  async run(onReady: () => void): Promise<void> {
    const { time, signal } = this.#context;
    await this.#test(await this.#read());
    this.#ownId = await readMachineId().then(applicationMachineId, () => undefined);
    onReady();
    while (!signal.aborted) {
      await this.round();
      await time.pause(this.#applied === undefined ? retryMs : pollMs, signal);
    }
  }

  /**
   * Applies the previous round's results, then polls again. The two never overlap, so a report is
   * still true when the agent answers it.
   */
  async round(): Promise<void> {
    const { signal, warn } = this.#options;
    try {
      await this.#apply(await this.#read());
    } catch (error) {
      this.#applied = undefined;
      if (signal.aborted) return;
      warn(`${(error as Error).message}; reboots will wait until nginx can be updated`);
    }
    const results = await Promise.all(
      [...this.#health].map(([host, health]) => this.#poll(host, health)),
    );
    const answers = results.flatMap((one) =>
      one.kind === 'failed' ? [] : (one.isOnlyBalancer ?? []),
    );
    if (answers.length === 0) return;
    const isOnly = !answers.includes(false);
    await markOnlyNginx(this.#options.env, isOnly).catch((error: Error) => warn(error.message));
  }

  /** Returns the files with up-to-date marks. A host that is new to this process keeps its mark. */
  async #read(): Promise<ServerFile[]> {
    const read = await Promise.all(this.#options.paths.map(readServerFile));
    const files = [...new Map(read.map((file) => [file.path, file])).values()];
    const health = new Map<string, ServerHealth>();
    for (const { host, mark } of files.flatMap(({ list }) => serversIn(list))) {
      const listed = health.get(host)?.mark;
      if (listed !== 'drained')
        health.set(host, this.#health.get(host) ?? new ServerHealth(mark ?? listed));
    }
    this.#health = health;
    return files.map((file) => ({
      ...file,
      list: withMarks(file.list, (host) => health.get(host)?.mark),
    }));
  }

  #test(files: readonly ServerFile[]): Promise<string> {
    const paths = files.map(({ path }) => path);
    return testConfiguration(paths, this.#context);
  }

  async #apply(files: readonly ServerFile[]): Promise<void> {
    const { log, warn } = this.#options;
    for (const { path, list } of files)
      if (
        serversIn(list).some((one) => isUp(one) && this.#health.get(one.host)?.mark === 'failing')
      )
        warn(`no server in ${path} is healthy, so all that are not drained stay in rotation`);
    const lists = files.map(({ list }) => list);
    const modified = files.filter(isModified);
    if (this.#applied && modified.length === 0 && isDeepStrictEqual(lists, this.#applied.lists)) {
      await findMaster(this.#applied.pidFile);
      return;
    }
    const pidFile = await this.#test(files);
    for (const file of modified) await writeServerFile(file);
    await reload(pidFile, this.#context);
    this.#applied = { lists, pidFile };
    const servers = lists.flatMap(serversIn);
    log(`reloaded nginx; servers in rotation: ${servers.filter(isUp).length} of ${servers.length}`);
  }

  async #poll(host: string, health: ServerHealth): Promise<PollResult> {
    const { paths, healthPort, log } = this.#options;
    const id = createHash('sha256')
      .update([hostname(), host, ...paths].join())
      .digest('hex');
    const url = new URL(`http://${host}:${healthPort}/`);
    const result = await pollAgent(url, {
      id,
      applied: this.#appliedState(host),
      host: this.#ownId,
    });
    const was = health.mark;
    health.record(result, this.#context.time.now());
    if (health.mark !== was)
      log(
        `${host} is ${health.mark ?? 'serving'}${result.kind === 'failed' ? `: ${result.why}` : ''}`,
      );
    return result;
  }

  /** A host is up if it serves in every upstream that lists it, on at least one port. */
  #appliedState(host: string): AppliedState {
    if (this.#applied === undefined) return 'unknown';
    if (this.#health.get(host)?.mark === 'drained') return 'drained';
    const unserved = this.#applied.lists
      .map((list) => serversIn(list).filter((one) => one.host === host))
      .find((own) => own.length > 0 && !own.some(isUp));
    if (unserved === undefined) return 'up';
    return unserved.every(({ isDisabled }) => isDisabled) ? 'disabled' : 'failing';
  }
}
