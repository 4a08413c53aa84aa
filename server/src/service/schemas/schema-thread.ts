import { once } from 'node:events';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { parentPort, Worker } from 'node:worker_threads';
import { limits } from '@lockstep/client/protocol';
import { printableText } from '@lockstep/editing/printable';
import { embeddedFile } from '../../io/embedded-files.ts';
import type { SchemaJob, SchemaJudge, Verdict } from './schema-job.ts';

/** Judges in a worker thread, one job at a time. The thread starts with the first job, and does not keep the process alive. */
export class SchemaThread implements SchemaJudge {
  #worker: Worker | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  verdict(job: SchemaJob): Promise<Verdict> {
    const verdict = this.#last.then(() => this.#run(job));
    this.#last = verdict.catch(() => {});
    return verdict;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker?.terminate();
  }

  async #run(job: SchemaJob): Promise<Verdict> {
    const stopping = { busy: 'the member is stopping' };
    if (this.#isClosed) return stopping;
    const isUsed = this.#worker !== undefined;
    this.#worker ??= startWorker();
    const worker = this.#worker;
    const over = new AbortController();
    try {
      worker.ref();
      worker.postMessage(job);
      return await Promise.race([
        once(worker, 'message', over).then(([verdict]) => verdict as Verdict),
        once(worker, 'exit', over).then(() => stopping),
      ]);
    } catch (error) {
      this.#worker = undefined;
      if ((error as NodeJS.ErrnoException).code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error;
      // Earlier checks may have left the memory full.
      if (isUsed) return await this.#run(job);
      return {
        refusal: `the check of ${printableText(job.prefix)} needs more than ${limits.schemaHeapMiBMax} MiB of memory: simplify the schema`,
      };
    } finally {
      over.abort();
      worker.unref();
    }
  }
}

function startWorker(): Worker {
  const { code, execArgv } = threadProgram();
  const resourceLimits = { maxOldGenerationSizeMb: limits.schemaHeapMiBMax };
  const worker = new Worker(code, { eval: true, execArgv, resourceLimits });
  // The job in progress reports the error.
  return worker.on('error', () => {});
}

/** The flags of this process may not fit the thread. Only the sources need a flag, and their loader. */
function threadProgram(): { readonly code: string; readonly execArgv: string[] } {
  const embedded = embeddedFile('schema-thread.js');
  if (embedded !== undefined) return { code: embedded.toString(), execArgv: [] };
  // Resolved by package name, because this file may be bundled elsewhere.
  const { resolve } = createRequire(import.meta.url);
  const load = (file: string): string => `import(${JSON.stringify(pathToFileURL(file))})`;
  const entry = resolve('@lockstep/server/internal');
  const run = `${load(entry)}.then((all) => (all.default ?? all).answerSchemaJobs())`;
  if (!entry.endsWith('.ts')) return { code: run, execArgv: [] };
  const loader = resolve('tsx/esm/api').replace(/cjs$/, 'mjs');
  return {
    code: `${load(loader)}.then(({ register }) => register()).then(() => ${run})`,
    execArgv: ['--conditions=lockstep-source'],
  };
}

/** Runs in the thread. */
export async function answerSchemaJobs(): Promise<void> {
  const judge = new (await import('./judge.ts')).Judge();
  parentPort?.on('message', (job: SchemaJob) => parentPort?.postMessage(judge.verdict(job)));
}
