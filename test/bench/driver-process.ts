import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { FromDriver, Job, ToDriver } from './drivers/job.ts';
import type { DriverReport, Window } from './model.ts';
import { adopt } from './processes.ts';

const driverMain = fileURLToPath(new URL('drivers/main.ts', import.meta.url));
const answerTimeoutMs = 60_000;
/**
 * The Node arguments of client processes. They load the built client, as applications do.
 */
export const clientArguments = process.execArgv.filter(
  (argument) => argument !== '--conditions=lockstep-source',
);

export interface Driver {
  readonly pids: readonly number[];
  /** Stops the load. @throws Error if the driver reported a failure at any time. */
  stop(window: Window): Promise<DriverReport>;
}

/**
 * Starts a driver process and waits until it generates load.
 * @param nodeArguments for its Node process, for example `--cpu-prof`.
 */
export async function startDriver(
  job: Job,
  nodeArguments: readonly string[] = [],
): Promise<Driver> {
  const child = fork(driverMain, { execArgv: [...clientArguments, ...nodeArguments] });
  adopt(child);
  let answer: { resolve: (message: FromDriver) => void; reject: (error: Error) => void };
  let failure: Error | undefined;
  const next = (): Promise<FromDriver> =>
    new Promise((resolve, reject) => {
      const late = new Error(`the driver did not respond within ${answerTimeoutMs / 1000} s`);
      const timer = setTimeout(() => refuse(late), answerTimeoutMs);
      answer = {
        resolve: (message) => {
          clearTimeout(timer);
          resolve(message);
        },
        reject: (error) => {
          clearTimeout(timer);
          reject(error);
        },
      };
      if (failure !== undefined) answer.reject(failure);
    });
  const refuse = (error: Error): void => {
    failure ??= error;
    child.kill('SIGKILL');
    answer.reject(failure);
  };
  child.on('message', (message: FromDriver) => {
    if (message.type === 'failed') refuse(new Error(message.reason));
    else answer.resolve(message);
  });
  child.once('exit', () => refuse(new Error('the driver process exited early')));
  const running = next();
  send({ type: 'start', job });
  await running;
  return {
    pids: [child.pid ?? -1],
    async stop(window) {
      const report = next();
      send({ type: 'stop', window });
      const message = await report;
      if (message.type !== 'report')
        throw new Error(`the driver responded with ${message.type} instead of report`);
      return message.report;
    },
  };

  function send(message: ToDriver): void {
    if (child.connected) child.send(message);
  }
}

/**
 * Combines drivers that run at the same time: their counts are added, and each latency is that of
 * the slowest.
 */
export function together(drivers: readonly Driver[]): Driver {
  return {
    pids: drivers.flatMap(({ pids }) => pids),
    async stop(window) {
      const [first, ...others] = await Promise.all(drivers.map((driver) => driver.stop(window)));
      if (first === undefined) throw new Error('no driver was started');
      const all = { ...first };
      for (const name of Object.keys(all) as (keyof DriverReport)[]) {
        const values = [first, ...others].map((report) => report[name]);
        all[name] = name.endsWith('Ms') ? Math.max(...values) : values.reduce((a, b) => a + b);
      }
      return all;
    },
  };
}
