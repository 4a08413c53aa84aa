import { type Client, DeniedError, LockstepError } from '@lockstep/client';
import { clientsOf, readersOf } from '@lockstep/client/internal';
import type { ClientsResult, ReadersResult } from '@lockstep/client/internal/protocol';
import type { JudgedReader } from '@lockstep/editing';
import { editingLibrary } from '../editor/schema-check.ts';
import { failureText } from '../page/failure-text.ts';

const clientsShown = 200;
const intervalMs = 4_000;
/** Each reader makes the answer larger, so a folder with thousands is polled less often. */
const msPerReader = 5;

export interface FolderReaders extends ReadersResult {
  readonly folder: string;
  readonly readers: readonly JudgedReader[];
}

const isTooOld = (error: unknown): boolean =>
  error instanceof LockstepError && error.code === 'unknown_method';

/** The cluster's connections, and the readers of the open folder. */
export class ClientsModel {
  clients: ClientsResult | undefined;
  fault: string | undefined;
  readers: FolderReaders | undefined;
  readonly #client: Client;
  readonly #changed: () => void;
  #polled: { readonly folder: string; nextAt: number } | undefined;

  constructor(client: Client, changed: () => void) {
    this.#client = client;
    this.#changed = changed;
  }

  /** Never rejects. */
  async refreshClients(): Promise<void> {
    try {
      this.clients = await clientsOf(this.#client, clientsShown);
      this.fault = undefined;
    } catch (error) {
      this.clients = undefined;
      this.fault = isTooOld(error)
        ? 'This member runs a version before 3.0. Open the console of an upgraded member.'
        : failureText(error, 'list the clients');
    }
    this.#changed();
  }

  /** Never rejects. Shows nothing to a user who may not see the readers. */
  async refreshReaders(folder: string): Promise<void> {
    if (this.#polled?.folder === folder && performance.now() < this.#polled.nextAt) return;
    const polled = { folder, nextAt: Number.POSITIVE_INFINITY };
    this.#polled = polled;
    let readers: FolderReaders | undefined;
    try {
      readers = await this.#read(folder);
      polled.nextAt =
        performance.now() + Math.max(intervalMs, msPerReader * readers.readers.length);
    } catch (error) {
      if (!(error instanceof DeniedError)) polled.nextAt = performance.now() + intervalMs;
    }
    if (this.#polled !== polled) return;
    this.readers = readers;
    this.#changed();
  }

  async #read(folder: string): Promise<FolderReaders> {
    const result = await readersOf(this.#client, folder);
    if (result.readers.length === 0) return { ...result, folder, readers: [] };
    const { judgeReaders, lastChangeOf } = await editingLibrary.load();
    const changedAt = (prefix: string): Promise<number> => lastChangeOf(this.#client, { prefix });
    return { ...result, folder, readers: await judgeReaders(folder, result.readers, changedAt) };
  }
}
