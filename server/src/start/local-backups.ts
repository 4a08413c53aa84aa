/**
 * Serves backups on the socket in the data directory. They need no credentials, because whoever can
 * open that socket can read the member's files too.
 */
import { createServer, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '@lockstep/client/internal/base';
import { localBackupHeaders } from '../backup/local-backup.ts';
import type { DirectoryLock } from '../io/directory-lock.ts';
import { type AuditLog, localCaller } from '../service/audit/audit-log.ts';
import type { SnapshotStream, Store } from '../store.ts';

export function serveLocalBackups(
  lock: DirectoryLock,
  store: Store,
  generateSecret: () => string,
  audit: AuditLog,
): void {
  const server = createServer((_request, response) => {
    // Every member has its own backups, which matter most when there is no quorum.
    const opening = store.snapshot({ serializable: true, minRevision: 0, generateSecret });
    audit
      .request('maintenance.snapshot', localCaller, {}, opening)
      .then((stream) => send(response, stream, store.status().stateBytes))
      .catch((error: unknown) => {
        if (response.headersSent) response.destroy();
        else response.writeHead(503).end(messageOf(error));
      });
  });
  lock.accept((socket) => server.emit('connection', socket));
}

async function send(
  response: ServerResponse,
  stream: SnapshotStream,
  stateBytes: number,
): Promise<void> {
  try {
    response.writeHead(200, {
      [localBackupHeaders.revision]: stream.stamp.revision,
      [localBackupHeaders.stateBytes]: stateBytes,
    });
    await pipeline(async function* () {
      for (let part = await stream.next(); part !== undefined; part = await stream.next())
        yield part;
    }, response);
  } finally {
    stream.close();
  }
}
