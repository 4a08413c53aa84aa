import { once } from 'node:events';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { parentPort, Worker } from 'node:worker_threads';
import { limits } from '@lockstep/client/internal/protocol';
import { printableText } from '@lockstep/editing/printable';
import { embeddedFile } from '../../io/embedded-files.ts';
import type { AsyncSchemaValidator, SchemaJob, ValidationResult } from './validate-folder.ts';

/** A folder counts as slow once a check takes this long, and until one finishes faster. */
const slowMs = 500;

interface WaitingJob {
  readonly job: SchemaJob;
  readonly resolve: (verdict: Promise<ValidationResult>) => void;
}

/**
 * Validates one slow folder and one other folder at a time, so that slow folders delay only each
 * other. The second thread starts when the two kinds first overlap.
 */
export class SchemaThread implements AsyncSchemaValidator {
  readonly #threads = [new ValidatorThread(), new ValidatorThread()];
  readonly #running = new Map<ValidatorThread, SchemaJob>();
  readonly #waiting = new Set<WaitingJob>();
  readonly #slowPrefixes = new Set<string>();

  verdict(job: SchemaJob): Promise<ValidationResult> {
    return new Promise((resolve) => {
      this.#waiting.add({ job, resolve });
      this.#startJobs();
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.close()));
  }

  #startJobs(): void {
    const isSlow = ({ prefix }: SchemaJob): boolean => this.#slowPrefixes.has(prefix);
    for (const waiting of this.#waiting) {
      const thread = this.#threads.find((one) => !this.#running.has(one));
      if (thread === undefined) return;
      if ([...this.#running.values()].some((job) => isSlow(job) === isSlow(waiting.job))) continue;
      this.#waiting.delete(waiting);
      waiting.resolve(this.#run(thread, waiting.job));
    }
  }

  async #run(thread: ValidatorThread, job: SchemaJob): Promise<ValidationResult> {
    this.#running.set(thread, job);
    let isQuick = true;
    const timer = setTimeout(() => {
      isQuick = false;
      if (this.#slowPrefixes.size > limits.schemasMax) this.#slowPrefixes.clear();
      this.#slowPrefixes.add(job.prefix);
      this.#startJobs();
    }, slowMs);
    try {
      return await thread.run(job);
    } finally {
      clearTimeout(timer);
      if (isQuick) this.#slowPrefixes.delete(job.prefix);
      this.#running.delete(thread);
      this.#startJobs();
    }
  }
}

/** A worker thread that starts with its first job, and does not keep the process alive. */
class ValidatorThread {
  #worker: Worker | undefined;
  #isClosed = false;

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker?.terminate();
  }

  async run(job: SchemaJob): Promise<ValidationResult> {
    const stopping = { busy: 'the member is shutting down' };
    if (this.#isClosed) return stopping;
    const isUsed = this.#worker !== undefined;
    this.#worker ??= startWorker();
    const worker = this.#worker;
    const over = new AbortController();
    try {
      worker.ref();
      worker.postMessage(job);
      return await Promise.race([
        once(worker, 'message', over).then(([verdict]) => verdict as ValidationResult),
        once(worker, 'exit', over).then(() => stopping),
      ]);
    } catch (error) {
      this.#worker = undefined;
      if ((error as NodeJS.ErrnoException).code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error;
      // Retry in a fresh worker, since earlier jobs may have filled this one's heap.
      if (isUsed) return await this.run(job);
      return {
        refusal: `validating ${printableText(job.prefix)} requires more than ${limits.schemaHeapMiBMax} MiB of memory; simplify the schema`,
      };
    } finally {
      over.abort();
      worker.unref();
    }
  }
}

function startWorker(): Worker {
  const { code, execArgv } = threadProgram();
  // Clear this flag, which would override the worker's heap limit. The main thread keeps its
  // current limit.
  setFlagsFromString('--max-old-space-size=0');
  const resourceLimits = { maxOldGenerationSizeMb: limits.schemaHeapMiBMax };
  const worker = new Worker(code, { eval: true, execArgv, resourceLimits });
  // Ignore 'error' events here; the job in progress reports them.
  return worker.on('error', () => {});
}

/**
 * Returns the worker's startup code and Node flags, since this process's flags may not suit it. A
 * flag is needed only when running from source.
 */
function threadProgram(): { readonly code: string; readonly execArgv: string[] } {
  const embedded = embeddedFile('schema-thread.js');
  if (embedded !== undefined) return { code: embedded.toString(), execArgv: [] };
  // Resolved by package name, because this file may be bundled elsewhere.
  const { resolve } = createRequire(import.meta.url);
  const entry = resolve('@lockstep/server/internal');
  const url = JSON.stringify(pathToFileURL(entry));
  return {
    code: `import(${url}).then((all) => (all.default ?? all).answerSchemaJobs())`,
    execArgv: entry.endsWith('.ts') ? ['--conditions=lockstep-source'] : [],
  };
}

/** The worker thread's entry point: validates each job that it receives and posts the result. */
export async function answerSchemaJobs(): Promise<void> {
  const validator = new (await import('./schema-validator.ts')).SchemaValidator();
  parentPort?.on('message', (job: SchemaJob) => parentPort?.postMessage(validator.verdict(job)));
}
