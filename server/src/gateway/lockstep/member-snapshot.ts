import type { IncomingMessage } from 'node:http';
import { TableError } from '@lockstep/client/protocol';
import type { SnapshotStream, Stamp } from '../../store.ts';

/** The backup of a member, as it arrives. */
export class MemberSnapshot implements SnapshotStream {
  readonly stamp: Stamp;
  readonly #response: IncomingMessage;
  readonly #parts: AsyncIterator<Buffer>;

  /** @param term for the header, because the response has none. */
  constructor(response: IncomingMessage, term: number) {
    this.stamp = { revision: Number(response.headers['lockstep-revision']), term };
    this.#response = response;
    this.#parts = response[Symbol.asyncIterator]();
  }

  async next(): Promise<Uint8Array | undefined> {
    try {
      const { value, done } = await this.#parts.next();
      return done === true ? undefined : value;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new TableError('server_stopped', `the member ended the snapshot: ${reason}`);
    }
  }

  close(): void {
    this.#response.destroy();
  }
}
