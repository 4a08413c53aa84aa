import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaseKeepAliveRequest } from '../../../etcd/gen/rpc_pb.ts';
import { anyone } from '../../../service/caller.ts';
import type { Service } from '../../../service/service.ts';
import type { LeaseRequest } from '../../../store.ts';
import type { Call, ResponseSink } from '../grpc/method-handlers.ts';
import { leaseHandlers } from './lease.ts';

const header = { clusterId: '1', memberId: '1', revision: 1, term: 1 };

/** One keepalive stream; the test settles each renewal. */
class RenewalStream {
  readonly sent: string[] = [];
  readonly #begun = new Map<string, PendingRenewal>();
  readonly #requests;

  constructor() {
    const service = {
      run: (_method: string, _caller: object, { id }: LeaseRequest) =>
        new Promise((resolve, reject) => {
          this.#begun.set(id, { resolve, reject });
        }),
      header: () => header,
    } as unknown as Service;
    const answers = {
      send: ({ ID }: { ID?: string }) => this.sent.push(`${ID}`),
      end: (error?: Error) => this.sent.push(error?.message ?? 'end'),
    } as unknown as ResponseSink<object>;
    const call = { caller: anyone } as Call;
    this.#requests = leaseHandlers(service).leaseKeepAlive(call, answers);
  }

  get begun(): readonly string[] {
    return [...this.#begun.keys()];
  }

  take(ID: string): Promise<void> | void {
    return this.#requests.take({ ID } as LeaseKeepAliveRequest);
  }

  end(): void {
    this.#requests.ended();
  }

  async settle(id: string, error?: Error): Promise<void> {
    if (error === undefined) this.#begun.get(id)?.resolve({ ttl: 5 });
    else this.#begun.get(id)?.reject(error);
    await new Promise(setImmediate);
  }
}

interface PendingRenewal {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

test('renewals of one stream run concurrently and are answered in order', async () => {
  const stream = new RenewalStream();
  for (const id of ['1', '2', '3']) assert.equal(stream.take(id), undefined);
  assert.deepEqual(stream.begun, ['1', '2', '3']);
  await stream.settle('3', new Error('refused'));
  await stream.settle('2');
  assert.deepEqual(stream.sent, []);
  await stream.settle('1');
  assert.deepEqual(stream.sent, ['1', '2', 'refused']);
});

test('the member reads no more renewals of a stream while too many are unanswered', async () => {
  const stream = new RenewalStream();
  let full = stream.take('0');
  while (full === undefined) full = stream.take(`${stream.begun.length}`);
  const { begun } = stream;
  assert.ok(begun.length <= 1_000);
  for (const id of begun) await stream.settle(id);
  await full;
  assert.deepEqual(stream.sent, begun);
  assert.equal(stream.take('last'), undefined);
  stream.end();
  await stream.settle('last');
  assert.deepEqual(stream.sent.slice(-2), ['last', 'end']);
});
