import type { ClientRequest, IncomingMessage } from 'node:http';
import {
  type Epoch,
  type HeartbeatParams,
  isIdempotent,
  type MemberHealth,
  type MemberId,
  type ParamsOf,
  RequestError,
  type ResultOf,
  type UnaryMethodName,
} from '@lockstep/client/internal/protocol';
import { type StoreHistory, StoreIdentity } from '@lockstep/client/internal/store-identity';
import type { EtcdTls } from '../../etcd/client/dialing.ts';
import type { Clock } from '../../io-interfaces.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import type { ResponseBudget } from '../../service/service.ts';
import type { BackupOptions, History, SnapshotStream } from '../../store.ts';
import { tokenOf } from '../auth-tokens.ts';
import { hasCode } from '../errors.ts';
import { errorOf, rewriteMemberList } from './convert-responses.ts';
import { LostCallError, MemberRequests, MemberSnapshot, textOf } from './member-requests.ts';
import { MemberSelector } from './member-selector.ts';
import type { MemberLink } from './monitoring-link.ts';

export interface CallForwarderOptions {
  /** The members as http://host:port or https://host:port. */
  readonly urls: readonly string[];
  readonly tls?: EtcdTls | undefined;
  readonly clock: Clock;
  /** The expected cluster ID. Members of other clusters are not used. */
  readonly clusterId: string;
  /** Returns the state of the members for member lists. */
  readonly health: () => ReadonlyMap<MemberId, MemberHealth>;
  /**
   * Called when the cluster was restored or replaced, which invalidates all revisions that the
   * gateway knows.
   */
  readonly replaced: () => void;
}

/**
 * Timeout for a leadership transfer, which the leader completes or rejects within an election
 * timeout.
 */
const transferMsMax = 10_000;

/**
 * Methods that are forwarded without a token. They need no user, and an expired token would be
 * rejected.
 */
const anonymousMethods: ReadonlySet<UnaryMethodName> = new Set<UnaryMethodName>([
  ...(['auth.status', 'auth.login', 'maintenance.status'] as const),
]);

/**
 * Forwards JSON protocol calls to an upstream Lockstep cluster, using one member until it fails.
 */
export class CallForwarder {
  readonly #options: CallForwarderOptions;
  readonly #requests: MemberRequests;
  readonly #selector: MemberSelector;
  #heartbeat: HeartbeatParams | undefined;
  /**
   * The cluster and history IDs of the store that we forward to. `#identity` fills in the history
   * ID.
   */
  readonly #servedHistory: StoreHistory;
  readonly #identity: StoreIdentity;
  #epochs: readonly Epoch[] = [];

  constructor(options: CallForwarderOptions) {
    this.#options = options;
    this.#servedHistory = { clusterId: options.clusterId };
    this.#identity = new StoreIdentity(options.replaced, this.#servedHistory);
    this.#requests = new MemberRequests(options.tls);
    this.#selector = new MemberSelector({
      ...options,
      heartbeat: (heartbeat) => this.#onHeartbeat(heartbeat),
    });
  }

  /**
   * The store's lineage, by which clients detect a restore. Undefined until a member reports it.
   */
  get history(): History | undefined {
    const { historyId: id = '' } = this.#servedHistory;
    const { formerClusterIds = [] } = this.#heartbeat ?? {};
    return id === '' && formerClusterIds.length === 0
      ? undefined
      : { id, formerClusterIds, epochs: this.#epochs };
  }

  get epochs(): readonly Epoch[] {
    return this.#epochs;
  }

  /**
   * The last revision that `epochs` is known to cover. Later ones can arrive over other
   * connections, and may belong to a term that we don't know yet.
   */
  get epochsUntil(): number | undefined {
    return this.#epochs.length === 0 ? undefined : this.#heartbeat?.revision;
  }

  #onHeartbeat(heartbeat: HeartbeatParams): void {
    this.#identity.check(heartbeat);
    const isReplaced = this.#identity.history !== this.#servedHistory;
    if (isReplaced || heartbeat.clusterId !== this.#servedHistory.clusterId) return;
    this.#heartbeat = heartbeat;
    this.#epochs = heartbeat.epochs ?? this.#epochs;
  }

  /**
   * Runs a method as a user. If a member cannot have received the call, tries the next one.
   * @param budget signals when the client can accept the response.
   * @throws RequestError (rejects) the member's error; `no_leader` if no member was reached;
   * `timeout` if the call may have run.
   */
  async call<Name extends UnaryMethodName>(
    name: Name,
    params: ParamsOf<Name>,
    user: UpstreamUser | undefined,
    budget: ResponseBudget,
  ): Promise<ResultOf<Name>> {
    const body = JSON.stringify(params);
    const token = anonymousMethods.has(name) ? undefined : tokenOf(user, this.#options.tls);
    const post = async (url: string, started?: (call: ClientRequest) => void): Promise<string> => {
      const headers = {
        'content-type': 'application/json',
        'content-length': Buffer.byteLength(body),
        ...authorization(token),
      };
      const path = `/v1/${name}`;
      const request = { url, method: 'POST', path, headers, body, started } as const;
      const response = await this.#requests.send(request);
      return bodyOf(response, budget, !isIdempotent(name), user);
    };
    const text =
      name === 'maintenance.moveLeader'
        ? await this.#callLeader(post)
        : await this.#callMember(({ url }, started) => post(url, started), isIdempotent(name));
    // The cast is safe: a Lockstep member returns this method's result type.
    return rewriteMemberList(name, JSON.parse(text), this.#options.health()) as ResultOf<Name>;
  }

  /** @throws RequestError (rejects) like {@link call}. */
  async snapshot(
    { serializable, confirms }: BackupOptions,
    user: UpstreamUser | undefined,
    term: number,
  ): Promise<SnapshotStream> {
    const path = `/v1/snapshot?serializable=${serializable}${confirms ? '&confirms=true' : ''}`;
    const headers = authorization(tokenOf(user, this.#options.tls));
    const response = await this.#callMember(
      ({ url }, started) =>
        this.#requests.send({ url, method: 'GET', path, headers, body: '', started }),
      true,
    );
    if (response.statusCode !== 200) throw await refusalOf(response, user);
    return new MemberSnapshot(response, term);
  }

  /** @param isRetryable whether the request may safely run twice. */
  async #callMember<Answer>(
    send: (link: MemberLink, started: (call: ClientRequest) => void) => Promise<Answer>,
    isRetryable: boolean,
  ): Promise<Answer> {
    // Allow one extra attempt, so that the member that failed first can be tried again.
    for (let triesLeft = this.#options.urls.length + 1; ; triesLeft--) {
      const link = await this.#selector.link();
      try {
        return await send(link, (call) => link.watch(call));
      } catch (error) {
        // A corrupt member rejects calls without running them.
        if (hasCode(error, 'corrupt') && triesLeft > 1 && (await this.#selector.replace(link)))
          continue;
        if (!(error instanceof LostCallError)) throw error;
        if (!error.isSent) this.#selector.leave(link, error.message);
        if (triesLeft > 1 && (isRetryable || !error.isSent)) continue;
        throw noResponseError(link.url, error);
      }
    }
  }

  /**
   * Tries each member until one accepts the call, since only the leader can transfer leadership.
   */
  async #callLeader(
    post: (url: string, started: (call: ClientRequest) => void) => Promise<string>,
  ): Promise<string> {
    const limited = (call: ClientRequest): void => {
      call.setTimeout(transferMsMax, () => call.destroy(new Error('the member is not responding')));
    };
    let refusal = new RequestError('no_leader');
    for (const url of this.#options.urls) {
      try {
        return await post(url, limited);
      } catch (error) {
        if (error instanceof LostCallError && error.isSent) throw noResponseError(url, error);
        if (error instanceof RequestError && error.code !== 'not_leader') throw error;
        if (error instanceof RequestError) refusal = error;
        else if (!(error instanceof LostCallError)) throw error;
      }
    }
    throw refusal;
  }

  close(): void {
    this.#selector.close();
    this.#requests.close();
  }
}

function authorization(token: string | undefined): { readonly authorization?: string } {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

function noResponseError(url: string, { isSent, message }: LostCallError): RequestError {
  const sentence = `the member at ${url} did not respond: ${message}`;
  return new RequestError(isSent ? 'timeout' : 'no_leader', sentence);
}

/**
 * Reads the response once the client can accept it. @throws RequestError (rejects) the member's
 * error.
 */
async function bodyOf(
  response: IncomingMessage,
  budget: ResponseBudget,
  isWrite: boolean,
  user: UpstreamUser | undefined,
): Promise<string> {
  if (response.statusCode !== 200) throw await refusalOf(response, user);
  try {
    await budget.reserveAnswer?.(Number(response.headers['content-length'] ?? 0), isWrite);
  } catch (error) {
    response.destroy();
    throw error;
  }
  return textOf(response);
}

async function refusalOf(
  response: IncomingMessage,
  user: UpstreamUser | undefined,
): Promise<RequestError> {
  const error = errorOf(response.statusCode ?? 0, await textOf(response));
  const isAnonymous = error.code === 'invalid_auth_token' && user === undefined;
  return isAnonymous ? new RequestError('user_name_empty') : error;
}
