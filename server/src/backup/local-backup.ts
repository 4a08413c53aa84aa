import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { messageOf } from '@lockstep/client/internal/base';
import { connectToOwner } from '../io/directory-lock.ts';

export const localBackupHeaders = { revision: 'revision', stateBytes: 'state-bytes' } as const;

export interface LocalBackup {
  readonly revision: number;
  /** The size of the store, on which the member's need for disk space depends. */
  readonly stateBytes: number;
  readonly pieces: AsyncIterable<Uint8Array>;
}

/**
 * Requests a backup from the member that is running on a data directory.
 * @throws Error (rejects) if there is none, or it cannot provide one.
 */
export async function requestLocalBackup(
  dataDir: string,
  signal: AbortSignal,
): Promise<LocalBackup> {
  try {
    const socket = await connectToOwner(dataDir);
    const request = get({ createConnection: () => socket, signal });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    // Later errors also end the response, whose reader reports them.
    request.on('error', () => {});
    if (response.statusCode !== 200) throw new Error(await text(response));
    return {
      revision: Number(response.headers[localBackupHeaders.revision]),
      stateBytes: Number(response.headers[localBackupHeaders.stateBytes]),
      pieces: response,
    };
  } catch (cause) {
    signal.throwIfAborted();
    throw new Error(
      `cannot get a backup from the member on ${dataDir} (${messageOf(cause)}); check that it is running, and that this user can read the directory`,
      { cause },
    );
  }
}
