/**
 * Checks that the JSON API responds to random requests like the gRPC API, which `npm run compare`
 * compares with etcd.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { type DescMessage, type MessageShape, toJson } from '@bufbuild/protobuf';
import { type ErrorCode, errorTable } from '@lockstep/client/internal/protocol';
import { GrpcClient, type GrpcStream } from '../../../test/support/etcd/grpc-client.ts';
import { connect, openApis, type WireClient } from '../../../test/support/members/apis.ts';
import { Watch as WatchService } from '../../src/etcd/gen/rpc_pb.ts';
import { RequestGenerator } from '../support/store-requests/generator.ts';
import { type Json, messageOf, withoutDefaults } from '../support/store-requests/json-answers.ts';
import { methodOf, watchParams } from '../support/store-requests/json-params.ts';
import { formOf } from '../support/store-requests/key-space.ts';
import { callOf, createOf } from '../support/store-requests/messages.ts';
import type { Call, Request, Watch } from '../support/store-requests/requests.ts';

const seeds = 8;
const calls = 250;

type WatchMethod = typeof WatchService.method.watch;
type WatchAnswer = MessageShape<WatchMethod['output']>;

interface Api {
  /** Returns the response as etcd's message in JSON, or the error. */
  call(call: Call): Promise<Json>;
  create(watch: Watch): Promise<Json>;
  cancel(watch: number): Promise<void>;
  events(): Promise<readonly Json[]>;
}

const refusal = (code: number, text: string): Json => ({ code, text });
const lateWatch = (compactRevision: number): Json => ({ compactRevision });

class JsonApi implements Api {
  readonly #wire: WireClient;
  readonly #ids = new Map<number, number>();
  /**
   * A field that is removed from all responses, to test that the comparison detects its absence.
   */
  readonly #removed: string | undefined;

  constructor(wire: WireClient, removed: string | undefined) {
    this.#wire = wire;
    this.#removed = removed;
  }

  async call(call: Call): Promise<Json> {
    const { result, error } = await this.#wire.answer(this.#wire.request(...methodOf(call)));
    if (error === undefined) return this.#messageOf(result);
    const { grpc, text } = errorTable[error.data.code as ErrorCode];
    return refusal(grpc, text);
  }

  async create(watch: Watch): Promise<Json> {
    const id = this.#wire.request('watch.create', watchParams(watch));
    const { result, error } = await this.#wire.answer(id);
    if (error !== undefined) return lateWatch(Number(error.data.compactRevision));
    this.#ids.set(watch.watch, result.watchId);
    return 'open';
  }

  async cancel(watch: number): Promise<void> {
    await this.#wire.call('watch.cancel', { watchId: this.#ids.get(watch) ?? 0 });
  }

  async events(): Promise<readonly Json[]> {
    await this.#wire.call('watch.progress', {});
    const notifications = this.#wire.frames.filter(({ method }) => method === 'watch.events');
    return [...this.#ids.values()].map((id) =>
      notifications
        .filter(({ params }) => params.watchIds.includes(id))
        .flatMap(({ params }) => this.#messageOf(params.events)),
    );
  }

  #messageOf(result: Json): Json {
    const kept = JSON.stringify(result, (name, value) =>
      name === this.#removed ? undefined : value,
    );
    return withoutDefaults(messageOf(JSON.parse(kept)));
  }
}

class GrpcApi implements Api {
  readonly #client: GrpcClient;
  readonly #stream: GrpcStream<WatchMethod>;
  readonly #answers: WatchAnswer[] = [];
  readonly #ids = new Map<number, bigint>();
  #look: () => void = () => {};

  constructor(client: GrpcClient) {
    this.#client = client;
    this.#stream = client.open(WatchService.method.watch, (answer) => {
      this.#answers.push(answer);
      this.#look();
    });
  }

  async call(call: Call): Promise<Json> {
    const { method, request } = callOf(call);
    const { code, message, answers } = await this.#client.call(method, request);
    return code === 0 ? jsonOf(method.output, answers[0]) : refusal(code, message);
  }

  async create(watch: Watch): Promise<Json> {
    const before = this.#answers.length;
    const value = createOf(watch);
    this.#stream.send({ requestUnion: { case: 'createRequest', value } });
    await this.#answered();
    const answers = this.#answers.slice(before);
    const id = answers.find(({ created }) => created)?.watchId ?? -1n;
    const end = answers.find(({ canceled, watchId }) => canceled && watchId === id);
    if (end !== undefined) return lateWatch(Number(end.compactRevision));
    this.#ids.set(watch.watch, id);
    return 'open';
  }

  async cancel(watch: number): Promise<void> {
    const value = { watchId: this.#ids.get(watch) ?? 0n };
    this.#stream.send({ requestUnion: { case: 'cancelRequest', value } });
    await this.#answered();
  }

  async events(): Promise<readonly Json[]> {
    await this.#answered();
    return [...this.#ids.values()].map((id) =>
      this.#answers
        .filter(({ watchId }) => watchId === id)
        .flatMap((answer) => {
          const { events = [] } = jsonOf(WatchService.method.watch.output, answer) as {
            readonly events?: readonly Json[];
          };
          return events;
        }),
    );
  }

  /** Resolves when all earlier requests have responses. */
  async #answered(): Promise<void> {
    const before = this.#answers.length;
    // A progress request would have no response while a watch starts in the future.
    const value = { key: Buffer.from('b'), rangeEnd: Buffer.from('a') };
    this.#stream.send({ requestUnion: { case: 'createRequest', value } });
    const isAnswered = (): boolean =>
      this.#answers.slice(before).some(({ watchId }) => watchId === -1n);
    while (!isAnswered()) {
      await new Promise<void>((resolve) => {
        this.#look = resolve;
      });
    }
  }
}

function jsonOf(schema: DescMessage, message: MessageShape<DescMessage> | undefined): Json {
  return message === undefined ? null : withoutDefaults(toJson(schema, message));
}

interface Difference {
  readonly request: Request | 'the events of all watches';
  readonly json: Json | readonly Json[];
  readonly grpc: Json | readonly Json[];
}

/**
 * Sends the requests of a seed to both APIs, which have separate stores. Returns the first
 * difference.
 */
async function runSeed(
  t: TestContext,
  seed: number,
  removed?: string,
): Promise<Difference | undefined> {
  const [one, other] = [await openApis(t), await openApis(t)];
  const client = new GrpcClient(other.apis.address);
  t.after(() => client.close());
  const apis = [new JsonApi(await connect(t, one), removed), new GrpcApi(client)] as const;
  const generator = new RequestGenerator(seed, one.store.revision);
  const both = async <Result>(ask: (api: Api) => Promise<Result>) => Promise.all(apis.map(ask));
  for (let at = 0; at < calls; at++) {
    const request = generator.next();
    if (request.kind === 'cancel') {
      await both((api) => api.cancel(request.watch));
      generator.learn(request, one.store.revision);
      continue;
    }
    // etcd's API refuses such a watch, but the JSON API accepts it and sends no events.
    if (request.kind === 'watch' && formOf(request) === 'end before start') continue;
    const [json = null, grpc = null] = await both((api) =>
      request.kind === 'watch' ? api.create(request) : api.call(request),
    );
    if (!isDeepStrictEqual(json, grpc)) return { request, json, grpc };
    const isRefused = typeof json === 'object' && json !== null && 'code' in json;
    if (!isRefused && (request.kind !== 'watch' || json === 'open')) {
      generator.learn(request, one.store.revision);
    }
  }
  const [json = [], grpc = []] = await both((api) => api.events());
  if (isDeepStrictEqual(json, grpc)) return undefined;
  return { request: 'the events of all watches', json, grpc };
}

test('the JSON and gRPC APIs return equal responses', async (t) => {
  for (let seed = 1; seed <= seeds; seed++) {
    const difference = await runSeed(t, seed);
    assert.equal(difference, undefined, `seed ${seed}: ${JSON.stringify(difference, null, 2)}`);
  }
});

test('the comparison detects each field that is missing in the JSON API', async (t) => {
  const fields = [
    'header',
    'revision',
    'kvs',
    'key',
    'value',
    'createRevision',
    'modRevision',
    'version',
    'lease',
    'count',
    'more',
    'prevKv',
    'deleted',
    'prevKvs',
    'succeeded',
    'results',
    'ttl',
    'grantedTtl',
    'keys',
    'leases',
    'id',
    'type',
  ];
  for (const field of fields) {
    let seed = 1;
    while ((await runSeed(t, seed, field)) === undefined) {
      assert.ok(seed++ < seeds, `${field} was not missed in ${seeds} seeds`);
    }
  }
});
