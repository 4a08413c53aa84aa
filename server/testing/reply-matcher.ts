import { isMethodName, type MethodName } from '@lockstep/client/internal/protocol';

export interface Reply {
  readonly member: string;
  readonly method: MethodName;
  /** The params as sent by the client. */
  readonly params: unknown;
  /** False if the reply is an error. */
  readonly ok: boolean;
}

export type ReplyFilter = (reply: Reply) => boolean;

/** Matches each reply on a connection to its request. */
export class ReplyMatcher {
  readonly #member: string;
  readonly #requests = new Map<string, { readonly method: MethodName; readonly params: unknown }>();

  constructor(member: string) {
    this.#member = member;
  }

  /** Records the requests in a frame of the client. */
  addRequests(text: string): void {
    for (const call of callsIn(text)) {
      const { id, method, params } = call as Readonly<Record<string, unknown>>;
      if (typeof method !== 'string' || !isMethodName(method)) continue;
      // The member refuses requests with an id of another type.
      if (typeof id !== 'string' && typeof id !== 'number') continue;
      this.#requests.set(JSON.stringify(id), { method, params });
    }
  }

  /** Returns the reply in a frame of the member; undefined if the frame contains none. */
  replyIn(text: string): Reply | undefined {
    const match = replyPattern.exec(text);
    if (match === null) return undefined;
    const [, id = '', outcome] = match;
    const call = this.#requests.get(id);
    this.#requests.delete(id);
    return call && { member: this.#member, ...call, ok: outcome === 'result' };
  }
}

const replyPattern = /^\{"jsonrpc":"2\.0","id":("(?:[^"\\]|\\.)*"|-?[\d.eE+-]+),"(result|error)"/;

function callsIn(text: string): readonly unknown[] {
  try {
    const frame: unknown = JSON.parse(text);
    const calls: readonly unknown[] = Array.isArray(frame) ? frame : [frame];
    return calls.filter((call) => typeof call === 'object' && call !== null);
  } catch {
    // The member will refuse the frame.
    return [];
  }
}
