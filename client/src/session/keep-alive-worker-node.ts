import { once } from 'node:events';
import {
  MessageChannel,
  type MessagePort,
  receiveMessageOnPort,
  Worker,
} from 'node:worker_threads';
import { messageOf } from '../base/message-of.ts';
import type { ClientAuth } from '../connection/login.ts';
import type { ClientTls } from '../connection/transport.ts';
import { bundleAdvice, InvalidError } from '../errors.ts';
import type { ConnectionSource, KeepAliveParams, KeepAliveWorker } from './keep-alive-worker.ts';

/**
 * Indexes into the shared memory: when the last successful keep-alive was sent, in nanoseconds (monotonic) and
 * milliseconds (wall clock); and 1 while the event loop has not received the last message of the thread.
 */
export const slots = { monotonic: 0, wall: 1, unheard: 2, count: 3 } as const;

export interface Credentials {
  readonly tls: ClientTls | undefined;
  readonly auth: ClientAuth | undefined;
}

export interface WorkerData extends KeepAliveParams {
  readonly endpoints: readonly string[];
  readonly credentials: Credentials;
  readonly shared: SharedArrayBuffer;
  /** The thread receives which keys to follow, and sends their reads. */
  readonly keys: MessagePort;
}

/** The answer to `failing` is the current {@link Credentials}. */
export type WorkerMessage = 'started' | 'renewed' | 'failing' | 'gone';

/**
 * Starts a worker thread that renews a lease over its own connection, even while this thread is blocked.
 * @throws InvalidError if the thread does not start, for example because a bundle lacks its file.
 */
export async function start(
  source: ConnectionSource,
  lease: KeepAliveParams,
): Promise<KeepAliveWorker> {
  const shared = new SharedArrayBuffer(slots.count * BigInt64Array.BYTES_PER_ELEMENT);
  const sent = new BigInt64Array(shared);
  const { port1: keys, port2 } = new MessageChannel();
  const { endpoints } = source;
  const credentials = await credentialsOf(source);
  const worker = await startThread({ ...lease, endpoints, credentials, shared, keys: port2 });
  const sendCredentials = async (): Promise<void> =>
    worker.postMessage(await credentialsOf(source));
  let stopped = false;
  return {
    age() {
      const monotonic = Atomics.load(sent, slots.monotonic);
      if (monotonic === 0n) return undefined;
      const wall = Number(Atomics.load(sent, slots.wall));
      return {
        now: Number(process.hrtime.bigint() - monotonic) / 1e6,
        wall: Date.now() - wall,
      };
    },
    listen(events) {
      worker.on('message', (message: WorkerMessage) => {
        Atomics.store(sent, slots.unheard, 0n);
        if (message === 'renewed') events.renewed();
        else if (message === 'failing') sendCredentials().catch(events.failed);
        else events.gone();
      });
      // 'exit' is also emitted after 'error'.
      let failed = false;
      worker.on('error', (error) => {
        failed = true;
        events.failed(error);
      });
      worker.on('exit', () => {
        if (stopped || failed) return;
        events.failed(new Error('the keep-alive thread has exited'));
      });
    },
    follow: (key, isFollowed) => keys.postMessage([key, isFollowed]),
    nextRead: () => receiveMessageOnPort(keys)?.message,
    stop() {
      stopped = true;
      // The thread only has a socket open, so errors can be ignored.
      worker.terminate().catch(() => {});
    },
  };
}

async function credentialsOf(source: ConnectionSource): Promise<Credentials> {
  const [tls, auth] = await Promise.all([source.tls(), source.auth()]);
  return { tls, auth };
}

async function startThread(workerData: WorkerData): Promise<Worker> {
  try {
    // Undefined in a CommonJS bundle.
    const url: string | undefined = import.meta.url;
    if (url === undefined) throw new Error('the bundle does not know its file');
    // With TypeScript sources, Node must support type stripping: not all versions apply loaders to worker threads.
    const extension = url.endsWith('.ts') ? 'ts' : 'js';
    // Flags of this process, such as --input-type, may not fit the thread's file. TypeScript needs its loader.
    const flags = extension === 'js' ? { execArgv: [] } : {};
    const file = new URL(`./keep-alive-thread.${extension}`, url);
    const worker = new Worker(file, { workerData, transferList: [workerData.keys], ...flags });
    await once(worker, 'message');
    return worker;
  } catch (cause) {
    const reason = messageOf(cause);
    throw new InvalidError(
      'invalid_params',
      `keepAlive: 'worker' cannot start its thread (${reason}); ` +
        `${bundleAdvice}, or use keepAlive: 'loop'`,
      { cause },
    );
  }
}
