import pRetry from 'p-retry';
import { refuseTable } from '../../../cli/src/output/format.ts';
import { printableText } from '../../../cli/src/output/printable.ts';
import { waitTime } from '../../../cli/src/shell/arguments.ts';
import { signalCode } from '../../../cli/src/shell/child-process.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes, UsageError } from '../../../cli/src/shell/failure.ts';
import { readGivenFile } from '../../../cli/src/shell/given-file.ts';
import { type StopSignal, stopSignals, warn } from '../../../cli/src/shell/io.ts';
import { callFleetLock, type FleetLockReply, type FleetLockTarget } from './fleetlock-call.ts';

export interface FleetLockOptions {
  readonly url: string;
  readonly group: string;
  readonly id: string;
  readonly wait?: string;
  readonly tokenFile?: string;
}

/** The delay between two requests is 0.5 to 1 s. */
const retries = { retries: Infinity, factor: 1, minTimeout: 500, randomize: true };

export async function fleetLock(context: Context, options: FleetLockOptions): Promise<number> {
  refuseTable(context, 'reboot fleetlock lock');
  const { wait, waitMs } = waitTime(options.wait);
  const target = await targetOf(options);
  return callUntilDone(context, 'pre-reboot', target, { wait, waitMs });
}

export async function fleetUnlock(context: Context, options: FleetLockOptions): Promise<number> {
  refuseTable(context, 'reboot fleetlock unlock');
  const target = await targetOf(options);
  return callUntilDone(context, 'steady-state', target, { wait: undefined, waitMs: undefined });
}

/** Repeats the request until it succeeds or is refused. */
async function callUntilDone(
  context: Context,
  call: 'pre-reboot' | 'steady-state',
  target: FleetLockTarget,
  { wait, waitMs }: { readonly wait: string | undefined; readonly waitMs: number | undefined },
): Promise<number> {
  const { io, timeoutMs } = context;
  const over = new AbortController();
  let stoppedBy: StopSignal | undefined;
  const forget = io.onStop(
    (signal) => {
      stoppedBy = signal;
      over.abort();
    },
    [...stopSignals, 'SIGHUP', 'SIGQUIT'],
  );
  const timer = waitMs === undefined ? undefined : setTimeout(() => over.abort(), waitMs);
  let silentSince: number | undefined;
  let last: FleetLockReply | undefined;
  const attempt = async (): Promise<number> => {
    last = await callFleetLock(call, target, over.signal);
    if (last.is === 'yes') return exitCodes.ok;
    if (last.is === 'refused') {
      warn(io, printableText(`refused: ${last.why}`));
      return exitCodes.refused;
    }
    if (last.is === 'not now') silentSince = undefined;
    else silentSince ??= performance.now();
    if (silentSince !== undefined && performance.now() - silentSince >= timeoutMs) {
      warn(io, printableText(`no server answers at ${target.url.host}: ${last.why}`));
      return exitCodes.noAnswer;
    }
    throw new Error(last.why);
  };
  try {
    const { signal } = over;
    return await pRetry(attempt, { ...retries, signal });
  } catch (error) {
    if (!over.signal.aborted) throw error;
    if (stoppedBy !== undefined) return signalCode(stoppedBy);
    const why = last === undefined || last.is === 'yes' ? 'the server has not answered' : last.why;
    warn(io, printableText(`no slot was free within ${wait}: ${why}`));
    return exitCodes.notFree;
  } finally {
    clearTimeout(timer);
    forget();
  }
}

async function targetOf(options: FleetLockOptions): Promise<FleetLockTarget> {
  const { group, id, tokenFile } = options;
  if (!/^[a-zA-Z0-9.-]+$/.test(group)) {
    throw new UsageError(
      `--group is ${JSON.stringify(group)}; it must consist of letters, digits, "." and "-"`,
    );
  }
  if (id.trim() === '')
    throw new UsageError('--id is empty; give an id for the holder of the slot');
  return { url: urlOf(options.url), group, id, token: await tokenOf(tokenFile) };
}

function urlOf(text: string): URL {
  try {
    const url = new URL(text);
    if (url.protocol === 'http:' || url.protocol === 'https:') return url;
  } catch {
    // Reported below.
  }
  throw new UsageError(
    `--url is ${JSON.stringify(text)}; it must be a URL such as http://127.0.0.1:3333`,
  );
}

async function tokenOf(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  const token = `${await readGivenFile(file, '--token-file')}`.trim();
  if (/^[\x21-\x7e]+$/.test(token)) return token;
  throw new UsageError(
    `--token-file ${file} must contain a single word of printable ASCII characters`,
  );
}
