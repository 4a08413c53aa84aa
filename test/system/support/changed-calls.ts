import type { TestContext } from 'node:test';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';

type CallArguments = Parameters<EtcdClient['call']>;

/** Lets a test change the requests that etcd clients in this process send, or the responses. */
export function changeCalls(
  t: TestContext,
  change: (
    call: (...args: CallArguments) => Promise<unknown>,
    args: CallArguments,
    client: EtcdClient,
  ) => Promise<unknown>,
): void {
  const { call } = EtcdClient.prototype;
  t.mock.method(EtcdClient.prototype, 'call', function (this: EtcdClient, ...args: CallArguments) {
    return change((...asked) => call.apply(this, asked), args, this);
  });
}
