/**
 * A process with several contenders for a mutex. Each contender repeatedly acquires the mutex,
 * writes in transactions that require it, and records how long `assertHeld()` succeeds. The parent
 * pauses this process and cuts its connections.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, LockstepError, op, Session } from '@lockstep/client';
import { type Lock, Mutex } from '@lockstep/locks';
import { monotonicMs } from '../../support/processes/processes.ts';

/** The argument of this program, as JSON. */
export interface ContendersPlan {
  readonly name: string;
  readonly ttl: number;
  readonly contenders: number;
  readonly endpoints: readonly string[];
  /** The longest time between the two writes of a holder. */
  readonly holdMsMax: number;
  /** A file with the present name and password as JSON. */
  readonly authFile?: string;
}

/** The times are those of {@link monotonicMs}. */
export interface HeldPeriod {
  readonly token: number;
  readonly from: number;
  readonly to: number;
  /** The code of the error that ended the period; undefined if the holder released the mutex. */
  readonly error: string | undefined;
}

export interface ContestReport {
  readonly periods: readonly HeldPeriod[];
  readonly losses: number;
  /** How often the contenders saw each error code. */
  readonly errors: Readonly<Record<string, number>>;
}

const plan: ContendersPlan = JSON.parse(process.argv[2] ?? '');
const { name, ttl, authFile } = plan;
const client = new Client({
  endpoints: plan.endpoints,
  learnEndpoints: false,
  auth: authFile === undefined ? undefined : () => JSON.parse(readFileSync(authFile, 'utf8')),
});
const periods: HeldPeriod[] = [];
const errors: Record<string, number> = {};
const stopping = new AbortController();
let losses = 0;

/**
 * Checks every few milliseconds that the lock is held, and records the last successful check before
 * `work` ended.
 */
async function holdDuring(lock: Lock, work: () => Promise<void>): Promise<void> {
  const from = monotonicMs();
  let to = from;
  let isOver = false;
  let error: string | undefined;
  const checks = (async () => {
    while (!isOver) {
      lock.assertHeld();
      to = monotonicMs();
      await sleep(2);
    }
  })();
  checks.catch(() => {}); // Awaited below.
  try {
    await work();
    isOver = true;
    await checks;
  } catch (reason) {
    error = reason instanceof LockstepError ? reason.code : String(reason);
    throw reason;
  } finally {
    isOver = true;
    periods.push({ token: lock.token, from, to, error });
  }
}

async function contend(): Promise<void> {
  let session: Session | undefined;
  while (!stopping.signal.aborted) {
    try {
      if (session === undefined || session.lost.aborted) {
        session = await Session.open(client, { ttl });
      }
      await new Mutex(session, name).run(
        async (lock) => {
          const write = () =>
            lock
              .txn()
              .do(op.put(`${name}.log`, String(lock.token)))
              .commit();
          await holdDuring(lock, async () => {
            await write();
            await sleep(Math.random() * plan.holdMsMax);
            await write();
          });
        },
        { signal: stopping.signal },
      );
    } catch (error) {
      if (error === stopping.signal.reason) break;
      // The injected faults cause lost locks.
      if (!(error instanceof LockstepError)) throw error;
      losses++;
      errors[error.code] = (errors[error.code] ?? 0) + 1;
    }
    await sleep(Math.random() * 20);
  }
  await session?.close();
}

const all = Promise.all(Array.from({ length: plan.contenders }, contend));
process.once('message', () => stopping.abort());
process.send?.('started');
await all;
await client.close();
process.send?.({ periods, losses, errors } satisfies ContestReport, () => process.disconnect());
