import type { MessageInitShape } from '@bufbuild/protobuf';
import { errorTable } from '@lockstep/client/internal/protocol';
import { Random } from '../../../../server/src/core/base/random.ts';
import type { WatchRequestSchema } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import { RequestGenerator } from '../../../../server/test/support/store-requests/generator.ts';
import { callOf, createOf } from '../../../../server/test/support/store-requests/messages.ts';
import type {
  Operation,
  Request,
} from '../../../../server/test/support/store-requests/requests.ts';
import {
  isMisreadByEtcd,
  operationsOf,
} from '../../../../server/test/support/store-requests/transactions.ts';
import type { Outcome } from './compared-api.ts';
import { revisionOf } from './json.ts';
import { mutateCall, mutateWatch } from './mutations.ts';
import type { RpcRequest, WatchMessage } from './rpc-request.ts';
import { type OnlyLockstep, type Step, sequences } from './sequences.ts';

/** Each watch stream has its own watches and ids. */
export const streamsMax = 2;
/** The name of the allowed difference for transactions that are sent to Lockstep only. */
export const openDeleteRow = 'a transaction with a put and an open-ended delete of the same key';

export interface Planned {
  readonly rpc: RpcRequest | OnlyLockstep;
  /** The request that the message was generated from, if any. */
  readonly from: Request | undefined;
  readonly sequence: string | undefined;
}

/** Generates the messages of a seed: random requests, some of them mutated, and fixed sequences. */
export class MessageGenerator {
  readonly #random: Random;
  readonly #requests: RequestGenerator;
  #sequence: { readonly name: string; readonly steps: Step[] } | undefined;
  #last: Outcome | undefined;

  constructor(seed: number, revision: number) {
    this.#requests = new RequestGenerator(seed, revision);
    this.#random = new Random(seed + 1_000_003);
  }

  get revision(): number {
    return this.#requests.revision;
  }

  get compacted(): number {
    return this.#requests.compacted;
  }

  get leases(): readonly string[] {
    return this.#requests.leases;
  }

  /** @param idOf returns the stream and the id of an open watch. */
  next(idOf: (watch: number) => { stream: number; id: bigint } | undefined): Planned {
    const step = this.#sequence?.steps.shift();
    if (step !== undefined) {
      return { rpc: step(this.#last), from: undefined, sequence: this.#sequence?.name };
    }
    const random = this.#random;
    if (random.oneIn(40)) {
      const name = random.pick(Object.keys(sequences));
      this.#sequence = { name, steps: [...(sequences[name]?.(random) ?? [])] };
      return this.next(idOf);
    }
    if (random.oneIn(40)) {
      return { rpc: this.#oddWatchMessage(), from: undefined, sequence: undefined };
    }
    const from = this.#requests.next();
    return { rpc: this.#messageOf(from, idOf), from, sequence: undefined };
  }

  #messageOf(
    from: Request,
    idOf: Parameters<MessageGenerator['next']>[0],
  ): RpcRequest | OnlyLockstep {
    const random = this.#random;
    if (from.kind === 'cancel') {
      const open = idOf(from.watch);
      const request = {
        requestUnion: { case: 'cancelRequest', value: { watchId: open?.id ?? 404n } },
      } as const;
      return { kind: 'watch', stream: open?.stream ?? 0, request };
    }
    if (from.kind === 'watch') {
      const value = createOf(from);
      if (random.oneIn(3)) value.watchId = BigInt(1 + random.below(5));
      const message: WatchMessage = {
        kind: 'watch',
        stream: random.below(streamsMax),
        request: { requestUnion: { case: 'createRequest', value } },
      };
      if (random.oneIn(4)) mutateWatch(random, message);
      return message;
    }
    const call = callOf(from);
    if (from.kind === 'txn' && isMisreadByEtcd(from)) {
      const { text, grpc } = errorTable.duplicate_key;
      return { ...call, expected: { row: openDeleteRow, code: grpc, message: text } };
    }
    // A mutation could add a put that etcd 3.4 misreads beside an open-ended delete.
    const isOpen = from.kind === 'txn' && operationsOf(from).some(isOpenDelete);
    if (!isOpen && random.oneIn(5)) mutateCall(random, call);
    return call;
  }

  /** Returns a watch message other than a valid create or cancel request. */
  #oddWatchMessage(): WatchMessage {
    const random = this.#random;
    const requests: MessageInitShape<typeof WatchRequestSchema>[] = [
      {},
      { requestUnion: { case: 'progressRequest', value: {} } },
      { requestUnion: { case: 'cancelRequest', value: { watchId: 99n } } },
      { requestUnion: { case: 'cancelRequest', value: { watchId: -1n } } },
    ];
    return { kind: 'watch', stream: random.below(streamsMax), request: random.pick(requests) };
  }

  /** Records the effect of a request, which etcd's response shows. */
  learn({ from }: Planned, outcome: Outcome): void {
    this.#last = outcome;
    if (outcome.code !== 0) return;
    this.#requests.learn(from, Math.max(0, ...outcome.answers.map(revisionOf)));
  }
}

function isOpenDelete(operation: Operation): boolean {
  return operation.kind === 'deleteRange' && operation.rangeEnd === '\0';
}
