/**
 * An agent and the callers of `lockstep reboot run` communicate through files in `runs/` in the
 * agent's state directory, so that either side can restart or die without the other losing track.
 * The caller writes `ID.run`, and the agent writes `ID.reply`. The file `agent` names the agent's
 * process.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { livingProcess } from '@lockstep/client/internal/node';
import type { RunReply } from '../../agent/runs/local-runs.ts';
import { ifValid } from '../../policy/policy-error.ts';
import {
  anyText,
  count,
  type FieldsOf,
  flag,
  openEnum,
  optional,
  type Reader,
  reader,
  record,
  text,
} from '../../policy/records/field-validators.ts';
import { readBootId } from '../../system/boot-id.ts';
import { readSmallFile, writeSmallFile } from '../../system/small-file.ts';

/** Identifies a process even after its ID has been reused. */
export interface ProcessId {
  readonly pid: number;
  readonly startedAt: number;
  readonly bootId: string;
}

export interface RunFile {
  readonly label: string;
  readonly caller: ProcessId;
  /** On the clock of {@link monotonicMs}, like `exitedAt`. */
  readonly submittedAt?: number | undefined;
  readonly exitedAt?: number | undefined;
  /** Written before the command is allowed to start. */
  readonly command?: ProcessId | undefined;
  readonly hasExited?: boolean | undefined;
  readonly error?: string | undefined;
}

const processId: FieldsOf<ProcessId> = { pid: count, startedAt: count, bootId: text };
const readProcessId: Reader<ProcessId> = reader('process', processId);
const readReply: Reader<RunReply> = reader('reply', {
  kind: openEnum<RunReply['kind']>(),
  why: optional(anyText),
});
const readRun: Reader<RunFile> = reader('run', {
  label: text,
  caller: record(processId),
  submittedAt: optional(count),
  exitedAt: optional(count),
  command: optional(record(processId)),
  hasExited: optional(flag),
  error: optional(text),
});

/** Returns a time that all processes share until the next boot, and that is never adjusted. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

/** Returns undefined if the process has exited, or this system has no /proc. */
export async function identifyProcess(pid: number): Promise<ProcessId | undefined> {
  const found = await livingProcess(String(pid));
  return found && { pid, startedAt: found.startedAt, bootId: await readBootId('/') };
}

export async function isAlive(known: ProcessId | undefined): Promise<boolean> {
  const now = known && (await identifyProcess(known.pid));
  return now !== undefined && now.startedAt === known?.startedAt && now.bootId === known.bootId;
}

export class RunFiles {
  readonly directory: string;

  constructor(stateDirectory: string) {
    this.directory = join(stateDirectory, 'runs');
  }

  /** IDs start with the time, so the oldest run comes first. */
  async ids(): Promise<string[]> {
    const names = await readdir(this.directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    });
    return names.flatMap((name) => /^(.+)\.run$/.exec(name)?.[1] ?? []).sort();
  }

  agent(): Promise<ProcessId | undefined> {
    return this.#read('agent', readProcessId);
  }

  run(id: string): Promise<RunFile | undefined> {
    return this.#read(`${id}.run`, readRun);
  }

  reply(id: string): Promise<RunReply | undefined> {
    return this.#read(`${id}.reply`, readReply);
  }

  write(
    name: 'agent' | `${string}.${'run' | 'reply'}`,
    value: ProcessId | RunFile | RunReply,
  ): Promise<void> {
    return writeSmallFile(join(this.directory, name), JSON.stringify(value));
  }

  async remove(id: string): Promise<void> {
    for (const name of [`${id}.run`, `${id}.reply`])
      await rm(join(this.directory, name), { force: true });
  }

  async #read<Value>(name: string, parse: Reader<Value>): Promise<Value | undefined> {
    const json = await readSmallFile(join(this.directory, name));
    return json === undefined ? undefined : ifValid(() => parse(json));
  }
}
