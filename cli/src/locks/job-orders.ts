import { type Client, DeadlineError } from '@lockstep/client';
import { inspectJob, pauseJob, resumeJob, runJobNow } from '@lockstep/election';
import { json, refuseTable } from '../output/format.ts';
import { printableText } from '../output/printable.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { print, warn } from '../shell/io.ts';
import { ignoredText } from './jobs.ts';

interface Outcome {
  readonly line: string;
  readonly facts: object;
}

type Order = (client: Client, name: string, context: Context) => Promise<Outcome>;

const orders: Readonly<Record<string, Order>> = {
  async run(client, name) {
    const { leader, lastRun, nextAt } = await inspectJob(client, name);
    if ((leader ?? lastRun ?? nextAt) === undefined)
      throw new UsageError(`there is no job ${JSON.stringify(name)}`);
    const run = await runJobNow(client, name).catch((error: unknown) => {
      // The store has answered, so the advice for its timeouts would mislead.
      throw error instanceof DeadlineError && client.isConnected
        ? new UsageError(error.message)
        : error;
    });
    return { line: `run ${run.number} has started`, facts: run };
  },
  async pause(client, name, { io }) {
    const pause = await pauseJob(client, name);
    const ignored = ignoredText(pause);
    if (ignored !== undefined) warn(io, ignored);
    return { line: 'paused', facts: { pause } };
  },
  async resume(client, name) {
    const wasPaused = await resumeJob(client, name);
    return { line: wasPaused ? 'resumed' : 'was not paused', facts: { wasPaused } };
  },
};

/** `jobs run|pause|resume NAME` */
export async function orderJob(context: Context, verb: string, name: string): Promise<number> {
  const order = Object.hasOwn(orders, verb) ? orders[verb] : undefined;
  if (order === undefined) {
    throw new UsageError(
      `"${printableText(verb)}" is not run, pause or resume; to list jobs, give one prefix`,
    );
  }
  refuseTable(context, `jobs ${verb}`);
  const { io, output } = context;
  const { line, facts } = await withClient(context, (client) => order(client, name, context));
  await print(
    io,
    output === 'json' ? json({ name, ...facts }) : `${printableText(name)}: ${line}\n`,
  );
  return exitCodes.ok;
}
