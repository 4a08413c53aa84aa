import { readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { type Client, type LiveCache, LockstepError } from '@lockstep/client';
import {
  doubtOfTypes,
  type FollowedFolders,
  folderPrefix,
  followFolders,
  isProgramRecord,
  outerIn,
  reservedStart,
} from '@lockstep/client/internal';
import {
  isValue,
  type Layout,
  layeredValues,
  type NamedValue,
  namedValue,
} from '@lockstep/editing';
import type { DocumentFormat } from '@lockstep/editing/formats';
import type { Shape } from '@lockstep/editing/write';
import { HookCommand } from '../hook/hook-command.ts';
import type { HookPolicy } from '../hook/hook-options.ts';
import { type Run, RunQueue } from '../hook/run-queue.ts';
import { signalCode } from '../shell/child-process.ts';
import {
  type Context,
  describeFailure,
  exitCodes,
  printableText,
  type StopSignal,
  show,
  textOf,
  UsageError,
  untilStopped,
  warn,
} from '../shell/index.ts';
import { filePerKey } from './file-names.ts';
import { FileRecord } from './file-record.ts';
import { WrittenFiles } from './written-files.ts';

interface FilesRequest {
  readonly prefix: string;
  readonly defaults: string | undefined;
  readonly path: string;
  /** How to write all keys to one file. Without it, each key has a file. */
  readonly document: { format: DocumentFormat; upcase: boolean; nested: boolean } | undefined;
  readonly mode: number | undefined;
  readonly once: boolean;
  /** The command to run after changes. */
  readonly words: readonly string[] | undefined;
  readonly policy: HookPolicy;
}

interface Job {
  readonly prefix: string;
  /** The prefix whose values are used for names that the first one does not have. */
  readonly defaults: string | undefined;
  readonly once: boolean;
  readonly policy: HookPolicy;
  readonly command: HookCommand | undefined;
  readonly record: FileRecord;
  readonly files: WrittenFiles;
  /** The path of the only file, with --format. */
  readonly file: string | undefined;
  /** Whether the files have types. */
  readonly withShapes: boolean;
  layout(own: Folder, defaults: Folder | undefined): Layout;
}

interface Folder {
  readonly values: readonly NamedValue[];
  /** What the shapes of the folders above say about the keys. */
  readonly outer: Shape | undefined;
}

/** Keeps files equal to the keys with a prefix. */
export async function keepFiles(context: Context, request: FilesRequest): Promise<number> {
  const { path, document, mode, once, words, policy } = request;
  const prefix = folderPrefix(request.prefix);
  const format = document?.format;
  const place = format === undefined ? directoryPlace(path) : await filePlace(path);
  const { directory, recordName, file } = place;
  const record = await FileRecord.read(directory, recordName, file === undefined ? prefix : '');
  const command = words === undefined ? undefined : new HookCommand(words, context.io);
  const destination = { directory, record, mode, deletesFiles: file === undefined };
  // The formats need large libraries, which files of single keys do not.
  const rendering = format === undefined ? undefined : await import('@lockstep/editing/write');
  const defaults = request.defaults === undefined ? undefined : folderPrefix(request.defaults);
  const job: Job = {
    prefix,
    defaults,
    once,
    policy,
    command,
    record,
    file: file === undefined ? undefined : join(directory, file),
    files: new WrittenFiles({ ...destination, hasCommand: command !== undefined }),
    withShapes: format === 'json' || format === 'yaml',
    layout: ({ values, outer }, defaults) => {
      if (document === undefined || file === undefined || rendering === undefined) {
        return filePerKey(layeredValues(values, defaults?.values ?? []).flat());
      }
      return rendering.renderedFile(file, values, { ...document, outer, defaults });
    },
  };
  let stoppedBy: StopSignal | undefined;
  const exitCode = await untilStopped(
    context,
    (client, signal) => follow(context, client, job, signal),
    (signal) => {
      stoppedBy = signal;
      command?.stop(signal);
    },
  );
  // A start script must not go on without its files.
  return once && stoppedBy !== undefined ? signalCode(stoppedBy) : exitCode;
}

interface FilesPlace {
  readonly directory: string;
  readonly recordName: string;
  /** The only file, with --format. */
  readonly file?: string;
}

function directoryPlace(path: string): FilesPlace {
  return { directory: resolve(path), recordName: `${reservedStart}files.json` };
}

/** Follows a symbolic link, so that the link stays. */
async function filePlace(path: string): Promise<FilesPlace> {
  const isDirectory = await stat(path).then(
    (stats) => stats.isDirectory(),
    () => path.endsWith('/'),
  );
  if (isDirectory)
    throw new UsageError(`${path} is a directory; --format requires the name of a file`);
  const real = await realpath(path).catch(() => resolve(path));
  const file = basename(real);
  return { directory: dirname(real), file, recordName: `${reservedStart}${file}.json` };
}

async function follow(
  context: Context,
  client: Client,
  job: Job,
  signal: AbortSignal,
): Promise<number> {
  const { cache, hidden } = await openCache(context, client, job, signal);
  const queue = new RunQueue<undefined>({ ...job.policy, retries: true });
  const stop = (): void => queue.end();
  signal.addEventListener('abort', stop, { once: true });
  const following = (async (): Promise<void> => {
    for await (const _ of cache.changes({ signal })) await queue.add('', undefined);
  })().finally(stop);
  following.catch(() => {}); // Awaited below.
  const progress: Progress = { problems: [], revision: undefined, filled: [] };
  try {
    warnAtStart(context, { cache, hidden }, job);
    let run: Run<undefined> | undefined = { key: '', item: undefined, bytes: 0, failures: 0 };
    for (; run !== undefined; run = await queue.take()) {
      const { exitCode, failures, canRetry } = await update(context, cache, job, progress);
      if (signal.aborted) return exitCodes.ok;
      if (job.once && !(canRetry && exitCode === exitCodes.commandFailed)) {
        for (const failure of failures) warn(context.io, failure);
        return exitCode;
      }
      const waitMs = canRetry ? queue.retry(run) : undefined;
      const next = waitMs === undefined ? '' : `; next attempt in ${waitMs} ms`;
      for (const failure of failures) warn(context.io, `${failure}${next}`);
    }
    await following;
    return exitCodes.ok;
  } finally {
    cache.close();
  }
}

/** Waits for a member, except with --once. */
async function openCache(
  context: Context,
  client: Client,
  { prefix, once, defaults, withShapes, file }: Job,
  signal: AbortSignal,
): Promise<FollowedFolders> {
  for (let hasReported = false; ; hasReported = true) {
    try {
      const withoutLocks = file !== undefined;
      return await followFolders(client, [prefix, defaults], { signal, withShapes, withoutLocks });
    } catch (error) {
      const isAway = error instanceof LockstepError && error.code === 'unavailable';
      if (signal.aborted || !isAway) throw error;
      if (once) {
        warn(context.io, 'the store does not answer, so the files stay as they are');
        throw error;
      }
      const { message } = describeFailure(error, context);
      if (!hasReported) {
        warn(context.io, `${message}\n  the files stay as they are until a member answers`);
      }
    }
  }
}

function warnAtStart({ io }: Context, { cache, hidden }: FollowedFolders, job: Job): void {
  const { prefix, defaults } = job;
  for (const one of defaults === undefined ? [prefix] : [prefix, defaults]) {
    const { values, outer } = folderIn(cache, one);
    // With defaults, the files have content although one of the two prefixes is mistyped.
    if (values.length === 0 && defaults !== undefined)
      warn(
        io,
        `no key begins with "${one}", so ${one === prefix ? 'only the defaults are' : 'no default is'} written`,
      );
    const texts = new Map(values.map(({ name = '', value }) => [name, textOf(value) ?? '']));
    const doubt = doubtOfTypes(one, { values: texts, outer }, hidden);
    if (doubt !== undefined) warn(io, printableText(doubt));
  }
}

function folderIn(cache: LiveCache, folder: string): Folder {
  const start = Buffer.from(folder);
  const own = [...cache.entries()].filter(
    ({ keyBytes, wireKey, wireValue }) =>
      start.equals(keyBytes.subarray(0, start.length)) &&
      !isProgramRecord(wireKey, wireValue, folder),
  );
  return { values: own.map((kv) => namedValue(kv, folder)), outer: outerIn(cache, folder) };
}

interface Progress {
  /** The problems that have been printed. */
  problems: readonly string[];
  /** The revision of the last update; undefined before the first. */
  revision: number | undefined;
  /** The folders that had values at that update. */
  filled: readonly string[];
}

/**
 * Returns a folder that has no values for files that exist, if this is no result of deletes: the store has lost its data, or the
 * prefix is wrong.
 * @param filled the folders that have values.
 */
async function lostFolder(
  cache: LiveCache,
  filled: readonly string[],
  { prefix, record, file }: Job,
  progress: Progress,
): Promise<string | undefined> {
  if (progress.revision !== undefined) {
    // The keys stay lost when writes of other keys pass the old revision.
    if (cache.revision < progress.revision) progress.revision = Infinity;
    return progress.revision === Infinity
      ? progress.filled.find((one) => !filled.includes(one))
      : undefined;
  }
  if (filled.length > 0) return undefined;
  if (file === undefined)
    return record.files.length > 0 && cache.revision < record.revision ? prefix : undefined;
  const content = await readFile(file, 'utf8').catch(() => '');
  return ['', '{}'].includes(content.trim()) ? undefined : prefix;
}

interface Outcome {
  readonly exitCode: number;
  readonly failures: readonly string[];
  readonly canRetry: boolean;
}

/** Writes the files, and runs the command if files have changed since its last success. */
async function update(
  context: Context,
  cache: LiveCache,
  job: Job,
  progress: Progress,
): Promise<Outcome> {
  const { io } = context;
  const { prefix, record, command, policy } = job;
  const own = folderIn(cache, prefix);
  const defaults = job.defaults === undefined ? undefined : folderIn(cache, job.defaults);
  const { revision } = cache;
  const filled = [
    ...(own.values.some(isValue) ? [prefix] : []),
    ...(defaults?.values.some(isValue) ? [job.defaults ?? ''] : []),
  ];
  const lost = await lostFolder(cache, filled, job, progress);
  const { files, problems } =
    lost === undefined
      ? job.layout(own, defaults)
      : {
          files: undefined,
          problems: [`no key begins with "${lost}"; the files stay as they are`],
        };
  for (const problem of problems) if (!progress.problems.includes(problem)) warn(io, problem);
  progress.problems = problems;
  if (files === undefined) return { exitCode: exitCodes.refused, failures: [], canRetry: false };
  if (own.values.length === 0 && defaults === undefined && progress.revision === undefined) {
    warn(io, `no key begins with "${prefix}"`);
  }
  progress.revision = revision;
  progress.filled = filled;
  const { written: names, deleted, failures } = await job.files.update(files, revision);
  const rows = [
    ...names.map((name) => `wrote ${name}`),
    ...deleted.map((name) => `deleted ${name}`),
  ];
  if (rows.length > 0)
    await show(context, { json: { written: names, deleted }, text: rows.map(printableText) });
  if (failures.length > 0) return { exitCode: exitCodes.refused, failures, canRetry: true };
  if (command !== undefined && record.needsRun) {
    const failure = await command.run(context.childEnv(), new Uint8Array());
    if (failure !== undefined) {
      const failures = [`the command failed after a change of files: ${failure}`];
      return { exitCode: exitCodes.commandFailed, failures, canRetry: policy.retries };
    }
    await record.change({ needsRun: false });
  }
  const exitCode = problems.length > 0 ? exitCodes.refused : exitCodes.ok;
  return { exitCode, failures: [], canRetry: false };
}
