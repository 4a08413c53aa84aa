import { emptyBytes } from '@lockstep/client/internal/protocol';
import { deleteRangeMessage } from '../../../core/messages/requests.ts';
import type { Lock } from '../../../etcd/gen/v3lock_pb.ts';
import { arrayOf, bytesOf } from '../../../etcd/messages/scalars.ts';
import type { Service } from '../../../service/service.ts';
import type { Handlers } from '../grpc/method-handlers.ts';
import { headerOf } from '../messages/response-header.ts';
import { withoutErrorCodes } from './errors.ts';
import { WaitQueue } from './wait-queue.ts';

/**
 * etcd's Lock service: the key with the lowest create revision holds the lock. As in etcd, the lock
 * passes on when the holder's lease expires, even if the holder has not noticed. Writes to other
 * systems should therefore use the create revision as a fencing token.
 */
export function lockHandlers(service: Service): Handlers<typeof Lock> {
  return {
    lock: ({ name, lease }, call) =>
      withoutErrorCodes(async () => {
        const queue = new WaitQueue(service, call, bytesOf(name));
        const entry = await queue.enter(lease, emptyBytes);
        const stamp = await queue.wait(entry, 'mutex: session is expired');
        return { header: headerOf(service.header(stamp)), key: arrayOf(entry.key) };
      }),
    unlock: ({ key }, { caller }) =>
      withoutErrorCodes(async () => {
        const request = deleteRangeMessage.of({ key: bytesOf(key) });
        const { stamp } = await service.run('kv.deleteRange', caller, request);
        return { header: headerOf(service.header(stamp)) };
      }),
  };
}
