import type { MessageInitShape } from '@bufbuild/protobuf';
import { create } from '@bufbuild/protobuf';
import { Watch } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import type { RpcCall } from '../../../../server/test/support/store-requests/messages.ts';
import { jsonOf } from './json.ts';

export interface WatchMessage {
  readonly kind: 'watch';
  readonly stream: number;
  readonly request: MessageInitShape<typeof Watch.method.watch.input>;
}

export type RpcRequest = RpcCall | WatchMessage;

export function describeRequest(request: RpcRequest): string {
  if (request.kind === 'call') {
    const { method } = request;
    return `${method.name} ${JSON.stringify(jsonOf(method.input, request.request))}`;
  }
  const { input } = Watch.method.watch;
  const message = jsonOf(input, create(input, request.request));
  return `Watch on stream ${request.stream} ${JSON.stringify(message)}`;
}
