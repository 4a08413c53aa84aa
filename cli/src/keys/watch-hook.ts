import {
  type Client,
  Maintenance,
  type Watch,
  type WatchEvent,
  type WatchRequest,
} from '@lockstep/client';
import {
  type Context,
  exitCodes,
  type Io,
  printable,
  untilStopped,
  warn,
} from '../framework/index.ts';
import { HookCommand } from '../hook/hook-command.ts';
import type { HookPolicy } from '../hook/hook-options.ts';
import { RunQueue } from '../hook/run-queue.ts';
import { eventEnvironment } from './event-environment.ts';
import { warnIfReplaced } from './replaced-store-warning.ts';

export interface EventHook {
  readonly words: readonly string[];
  readonly policy: HookPolicy;
  readonly exitOnError: boolean;
}

/** Runs a command for events, one at a time, until Ctrl-C. */
export async function runHook(
  context: Context,
  request: WatchRequest,
  { words, policy, exitOnError }: EventHook,
): Promise<number> {
  const { io } = context;
  const env = context.childEnv();
  const command = new HookCommand(words, context.io);
  const use = async (client: Client, signal: AbortSignal): Promise<number> => {
    await new Maintenance(client).status(undefined, { signal });
    const run = (event: WatchEvent): Promise<string | undefined> =>
      command.run(eventEnvironment(event, env), event.kv.valueBytes);
    const report = (event: WatchEvent, failure: string, next = ''): void => {
      const then = signal.aborted
        ? `; to replay this event, restart with --rev ${event.revision}`
        : next;
      warn(io, `the command failed ${describe(event)}: ${failure}${then}`);
    };
    const hook = { io, run, report, signal, exitOnError };
    const mergesEvents = policy.settleMs > 0 || policy.retries;
    const isOk = mergesEvents
      ? await runForLatest(client, request, { ...hook, policy })
      : await runForEach(client, request, hook);
    return isOk ? exitCodes.ok : exitCodes.commandFailed;
  };
  return untilStopped(context, use, (signal) => command.stop(signal));
}

interface Hook {
  readonly io: Io;
  /** @returns why the command failed; undefined on success. */
  run(event: WatchEvent): Promise<string | undefined>;
  report(event: WatchEvent, failure: string, next?: string): void;
  readonly signal: AbortSignal;
  readonly exitOnError: boolean;
}

/**
 * Runs the command for every event, in order. If the watch's buffer fills up meanwhile, the client
 * pauses the watch.
 */
async function runForEach(client: Client, request: WatchRequest, hook: Hook): Promise<boolean> {
  const { signal, exitOnError } = hook;
  for await (const event of eventsOf(client.watch({ ...request, signal }), hook)) {
    const failure = await hook.run(event);
    if (failure !== undefined) hook.report(event, failure);
    if (signal.aborted) return true;
    if (failure !== undefined && exitOnError) return false;
  }
  return true;
}

/**
 * Runs the command only for each key's latest event or, with --settle, for the latest event
 * overall.
 */
async function runForLatest(
  client: Client,
  request: WatchRequest,
  hook: Hook & { readonly policy: HookPolicy },
): Promise<boolean> {
  const { signal, exitOnError, policy } = hook;
  const queue = new RunQueue<WatchEvent>(policy, (event) =>
    hook.report(event, 'too many failed runs are waiting to be retried', '; giving up'),
  );
  const stop = (): void => queue.end();
  signal.addEventListener('abort', stop, { once: true });
  const watch = client.watch({ ...request, signal, overflow: 'latest' });
  const reading = (async (): Promise<void> => {
    for await (const event of eventsOf(watch, hook)) {
      const { keyBytes, valueBytes } = event.kv;
      const key = policy.settleMs > 0 ? '' : Buffer.from(keyBytes).toString('latin1');
      await queue.add(key, event, keyBytes.length + valueBytes.length);
    }
  })().finally(stop);
  reading.catch(() => {}); // Awaited below, after the waiting runs.
  try {
    for (;;) {
      const next = await queue.take();
      if (next === undefined || signal.aborted) break;
      const failure = await hook.run(next.item);
      if (failure === undefined) continue;
      const waitMs = signal.aborted ? undefined : queue.retry(next);
      hook.report(next.item, failure, waitMs === undefined ? '' : `; retrying in ${waitMs} ms`);
      if (exitOnError && !signal.aborted) return false;
    }
  } finally {
    watch.close();
  }
  await reading;
  return true;
}

async function* eventsOf(watch: Watch, { io }: Hook): AsyncGenerator<WatchEvent, void, undefined> {
  for await (const item of watch.items()) {
    if (item.type === 'events') yield* item.events;
    else warnIfReplaced(io, item);
  }
}

function describe({ type, kv, revision }: WatchEvent): string {
  return `for the ${type} event on ${printable(kv.keyBytes)} at revision ${revision}`;
}
