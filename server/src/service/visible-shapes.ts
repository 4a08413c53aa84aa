import {
  type ByteString,
  bytesFromText,
  emptyBytes,
  limits,
  type ParamsOf,
  RequestError,
  type ResultOf,
  shapeName,
  textFromBytes,
} from '@lockstep/client/internal/protocol';
import { visibleShape } from '@lockstep/editing';
import type { AuthView, KeyValue, Stamped, Store } from '../store.ts';
import type { Caller } from './caller.ts';
import type { AccessControl } from './caller-permissions.ts';

export type ShapeReply = Stamped<Pick<ResultOf<'kv.shape'>, 'shape'>>;

/** The cache is emptied when it exceeds this many characters. */
const cachedLengthMax = 4 * 1024 * 1024;

/**
 * Tells callers the types of their own keys, from shapes that they may not read in full [W-107].
 */
export class VisibleShapes {
  readonly #store: Store;
  readonly #access: AccessControl;
  /** Every replica of a service asks for the same shape, and parsing a large one is slow. */
  #cache:
    | { readonly auth: AuthView; readonly texts: Map<string, string | undefined>; length: number }
    | undefined;

  constructor(store: Store, access: AccessControl) {
    this.#store = store;
    this.#access = access;
  }

  async read(params: ParamsOf<'kv.shape'>, caller: Caller): Promise<ShapeReply> {
    const { folder, revision = 0, time = 0 } = params;
    const key = bytesFromText(folder + shapeName);
    if (key === undefined || !(folder === '' || folder.endsWith('/')))
      throw new RequestError('invalid_params', 'params.folder must be empty or end with "/"');
    if (revision > 0 && time > 0)
      throw new RequestError('invalid_params', 'set either params.revision or params.time');
    const { kv, isLater, stamp } = await this.#version(key, revision, time);
    // Permissions may have changed during the read.
    const current = this.#access.withCurrentPermissions(caller);
    const text = kv && this.#visibleText(folder, kv, current);
    if (kv === undefined || text === undefined) return { stamp };
    return { stamp, shape: { text, modRevision: kv.modRevision, isLater } };
  }

  async #version(
    key: ByteString,
    revision: number,
    time: number,
  ): Promise<Stamped<{ readonly kv: KeyValue | undefined; readonly isLater: boolean }>> {
    const request = {
      key,
      rangeEnd: emptyBytes,
      after: emptyBytes,
      bytesMax: limits.scanChunkBytesMax,
      revision,
    };
    if (revision === 0 && time === 0) {
      const { kvs, stamp } = await this.#store.run('kv.scan', {
        ...request,
        limit: 1,
        keysOnly: false,
      });
      return { kv: kvs[0], isLater: false, stamp };
    }
    const { kvs, unknown, stamp } = await this.#store.run('kv.recall', { ...request, time });
    const [oldest] = unknown;
    if (oldest === undefined) return { kv: kvs[0], isLater: false, stamp };
    const later = await this.#store.run('kv.recall', {
      ...request,
      revision: oldest.modRevision,
      time: 0,
    });
    return { kv: later.kvs[0], isLater: true, stamp };
  }

  #visibleText(folder: string, kv: KeyValue, { permits, authInfo }: Caller): string | undefined {
    const auth = this.#store.auth();
    if (this.#cache?.auth !== auth || this.#cache.length > cachedLengthMax)
      this.#cache = { auth, texts: new Map(), length: 0 };
    const id = JSON.stringify([authInfo?.user, folder, kv.modRevision]);
    if (this.#cache.texts.has(id)) return this.#cache.texts.get(id);
    const text = visibleShape(textFromBytes(kv.value), (name) => {
      const key = bytesFromText(folder + name);
      if (key === undefined) return false;
      return permits?.({ action: 'read', range: { key, rangeEnd: emptyBytes } }) ?? true;
    });
    this.#cache.texts.set(id, text);
    this.#cache.length += id.length + (text?.length ?? 0);
    return text;
  }
}
