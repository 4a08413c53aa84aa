import type { ServerResponse } from 'node:http';
import { RequestError } from '@lockstep/client/internal/protocol';
import type { Caller } from '../../../service/caller.ts';
import { largeBytes, type SendBudget, SendBudgetShare } from '../../send-budget.ts';
import type { CallContext } from '../methods/method-types.ts';

/** A call over HTTP, whose answer is buffered until the client has read it. */
export class HttpCall implements CallContext {
  readonly caller: Caller;
  readonly #response: ServerResponse;
  readonly #unread: SendBudget;

  constructor(caller: Caller, response: ServerResponse, unread: SendBudget) {
    this.caller = caller;
    this.#response = response;
    this.#unread = unread;
  }

  /**
   * Reserves buffer space for the response. The promise never settles if the client has
   * disconnected.
   */
  reserveAnswer(bytes: number, isWrite: boolean): Promise<void> | undefined {
    if (this.#response.destroyed) return new Promise(() => {});
    if (this.#unread.isUsedUp && !isWrite && bytes >= largeBytes) {
      throw new RequestError(
        'too_many_requests',
        'too many responses are waiting to be read by other clients; try again',
      );
    }
    const capacity = this.#unread.capacity(bytes, () => this.#response.destroyed);
    if (capacity !== undefined) return capacity.then(() => this.#hold(bytes));
    this.#hold(bytes);
    return undefined;
  }

  #hold(bytes: number): void {
    const share = new SendBudgetShare(this.#unread);
    share.add(bytes);
    this.#response.once('close', () => share.close());
  }
}
