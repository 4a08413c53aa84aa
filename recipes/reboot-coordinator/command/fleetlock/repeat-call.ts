import pRetry from 'p-retry';
import { signalCode } from '../../../../cli/src/shell/child-process.ts';
import {
  type Context,
  exitCodes,
  printableText,
  type StopSignal,
  stopSignals,
  type WaitTime,
  warn,
} from '../../../../cli/src/shell/index.ts';
import { callFleetLock, type FleetLockReply, type FleetLockTarget } from './fleetlock-call.ts';

/** The delay between two requests is 0.5 to 1 s. */
const retries = { retries: Infinity, factor: 1, minTimeout: 500, randomize: true };

/** Repeats the request until it succeeds or is refused. */
export async function callUntilDone(
  context: Context,
  call: 'pre-reboot' | 'steady-state',
  target: FleetLockTarget,
  { wait, waitMs }: WaitTime,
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
