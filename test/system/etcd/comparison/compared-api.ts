import { setTimeout as pause } from 'node:timers/promises';
import { Watch } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import type { RpcCall } from '../../../../server/test/support/store-requests/messages.ts';
import { GrpcClient } from '../../../support/etcd/grpc-client.ts';
import { type Json, jsonOf, normalized } from './json.ts';
import { WatchStream } from './watch-stream.ts';

export interface Outcome {
  readonly code: number;
  readonly message: string;
  readonly answers: readonly Json[];
}

export interface ComparedApi {
  readonly name: string;
  call(call: RpcCall): Promise<Outcome>;
  /** Returns the watch stream with this number, and opens it if necessary. */
  stream(number: number): WatchStream;
  /** Resolves when all watches have caught up with the current revision. */
  caughtUp(): Promise<void>;
  closeStreams(): Promise<void>;
  close(): Promise<void>;
}

/** Both servers count the watches that are behind the current revision in this metric. */
const watchesBehind = /^etcd_debugging_mvcc_slow_watcher_total (\S+)$/m;
/** etcd checks watches that are behind ten times a second. */
const pollMs = 10;
/** A watch is stuck if it is still behind after this many checks. */
const pollsMax = 1_000;
const callTimeoutMs = 30_000;

export class GrpcApi implements ComparedApi {
  readonly name: string;
  readonly #address: string;
  readonly #client: GrpcClient;
  #streams = new Map<number, WatchStream>();

  constructor(name: string, address: string) {
    this.name = name;
    this.#address = address;
    this.#client = new GrpcClient(address);
  }

  async call({ method, request }: RpcCall): Promise<Outcome> {
    const stream = this.#client.open(method, () => {});
    stream.send(request);
    stream.end();
    let isLate = false;
    const giveUp = setTimeout(() => {
      isLate = true;
      stream.cancel();
    }, callTimeoutMs);
    const { code, message, answers } = await stream.done;
    clearTimeout(giveUp);
    if (isLate)
      throw new Error(`${this.name} did not answer ${method.name} within ${callTimeoutMs} ms`);
    return {
      code,
      message,
      answers: answers.map((answer) => normalized(jsonOf(method.output, answer))),
    };
  }

  stream(number: number): WatchStream {
    const known = this.#streams.get(number);
    if (known !== undefined) return known;
    const opened = new WatchStream((take) => this.#client.open(Watch.method.watch, take));
    this.#streams.set(number, opened);
    return opened;
  }

  async caughtUp(): Promise<void> {
    for (let polls = 0; polls < pollsMax; polls++) {
      const metrics = await (await fetch(`http://${this.#address}/metrics`)).text();
      const [, count] = watchesBehind.exec(metrics) ?? [];
      if (count === undefined)
        throw new Error(`${this.name} has no metric for watches that are behind`);
      if (Number(count) === 0) return;
      await pause(pollMs);
    }
    throw new Error(`${this.name} has watches that do not catch up`);
  }

  async closeStreams(): Promise<void> {
    const streams = [...this.#streams.values()];
    this.#streams = new Map();
    await Promise.all(streams.map((stream) => stream.close()));
  }

  async close(): Promise<void> {
    await this.closeStreams();
    this.#client.close();
  }
}
