/** Compiles schemas and checks keys, with limits of CPU time. It blocks its thread. */
import { readFileSync } from 'node:fs';
import { createContext, Script } from 'node:vm';
import { arrayFromBytes, type ByteString, bytesFromText, limits } from '@lockstep/client/protocol';
import { printableText } from '@lockstep/editing/printable';
import {
  mayHaveSlashNames,
  type Problem,
  problemsMax,
  type Reading,
  Schema,
  SchemaError,
} from '@lockstep/editing/schema';
import { type SchemaJob, type Verdict, valuesAfter } from './schema-job.ts';

/** The length of all schemas that stay compiled. Each counts as a kibibyte more. */
const compiledBytesMax = 4 * 1024 * 1024;
const callWork = new Script('work()');

class BusyError extends Error {}

export class Judge {
  readonly #compiled = new Map<string, Schema>();
  #compiledBytes = 0;
  readonly #context = createContext({});

  verdict(job: SchemaJob): Verdict {
    const name = printableText(job.prefix);
    try {
      const schema = this.#compiled.get(job.schema) ?? this.#compile(job, name);
      const check: Check = (values, reading) =>
        this.#inTime(
          () => schema.problems(job.prefix, values, reading),
          limits.schemaCheckMsMax,
          `the check of ${name}`,
        );
      const { problems, remarks } = judged(job, check);
      const distinct = new Map(problems.map((one) => [one.sentence, one.subject]));
      return {
        remarks,
        problems: [...distinct].slice(0, problemsMax).map(([sentence, subject]) => ({
          subject,
          sentence: printableText(sentence.slice(0, 300)),
        })),
      };
    } catch (error) {
      if (error instanceof BusyError) return { busy: error.message };
      if (error instanceof SchemaError) return { refusal: error.message };
      throw error;
    }
  }

  #compile({ schema: text, prefix }: SchemaJob, name: string): Schema {
    const schema = this.#inTime(
      () => new Schema(arrayFromBytes(text), prefix),
      limits.schemaCompileMsMax,
      `compiling the schema of ${name}`,
    );
    if (this.#compiledBytes > compiledBytesMax) {
      this.#compiled.clear();
      this.#compiledBytes = 0;
    }
    this.#compiled.set(text, schema);
    this.#compiledBytes += text.length + 1024;
    return schema;
  }

  /** Only wall time can interrupt a function, so one that got too little CPU time runs again, for longer. */
  #inTime<Result>(work: () => Result, cpuMsMax: number, what: string): Result {
    this.#context.work = work;
    try {
      for (const timeout of [1.25 * cpuMsMax, 5 * cpuMsMax]) {
        const since = cpuMs();
        try {
          return callWork.runInContext(this.#context, { timeout });
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
        }
        if (cpuMs() - since >= cpuMsMax) {
          throw new SchemaError(
            `${what} took more than ${cpuMsMax} ms of CPU time: simplify the schema, above all patterns with nested repeats, such as (a+)+`,
          );
        }
      }
      throw new BusyError(`${what} did not end in time, because the machine is busy`);
    } finally {
      this.#context.work = undefined;
    }
  }
}

type Check = (values: SchemaJob['values'], reading?: Reading) => Problem[];

/** A folder that matches its stored schema only with divided names goes on being checked so. */
function judged(job: SchemaJob, check: Check): { problems: Problem[]; remarks: string[] } {
  const after = valuesAfter(job);
  const problems = check(after);
  if (problems.length === 0) return { problems, remarks: [] };
  const matchesDivided = (values: SchemaJob['values']): boolean =>
    mayHaveSlashNames(values) && check(values, 'byKeys').length === 0;
  const remark = `${printableText(job.prefix)} matches its schema only if names with "/" are divided, but programs get them whole: correct the schema or the values`;
  if (!job.isNewSchema && matchesDivided(job.values) && check(job.values).length > 0)
    return { problems: check(after, 'byKeys'), remarks: [remark] };
  // An incomplete list cannot show that the write adds no problem.
  const countsAll = job.isNewSchema || problems.length >= problemsMax;
  return {
    problems: countsAll ? problems : worse(problems, job, check),
    remarks: job.isNewSchema && matchesDivided(after) ? [remark] : [],
  };
}

/** Returns the problems that are new, or that are about a key that is written. */
function worse(
  problems: readonly Problem[],
  { values, written }: SchemaJob,
  check: Check,
): Problem[] {
  const isWritten = ({ subject }: Problem): boolean =>
    written.get(bytesFromText(subject) as ByteString) !== undefined;
  const known = new Set(problems.every(isWritten) ? [] : check(values).map((one) => one.sentence));
  return problems.filter((one) => isWritten(one) || !known.has(one.sentence));
}

/** Returns the CPU time of this thread where the system tells it, and else that of the process. */
function cpuMs(): number {
  try {
    const fields = readFileSync('/proc/thread-self/stat', 'latin1').split(') ').at(-1)?.split(' ');
    return 10 * (Number(fields?.[11]) + Number(fields?.[12]));
  } catch {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  }
}
