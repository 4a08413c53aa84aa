import {
  type HeartbeatParams,
  limits,
  type ParamsOf,
  RequestError,
  type ResultOf,
  type UnaryMethodName,
} from '@lockstep/client/internal/protocol';
import type { Forward, Service } from '../../service/service.ts';
import { SendBudget } from '../send-budget.ts';
import { withAudit } from './audited-methods.ts';
import { decodeRange } from './key-value-codec.ts';
import { deriveMethods } from './methods/admin-methods.ts';
import { authMethods } from './methods/auth.ts';
import { clientMethods } from './methods/clients.ts';
import { kvMethods } from './methods/kv.ts';
import { leaseMethods } from './methods/lease.ts';
import { maintenanceMethods } from './methods/maintenance.ts';
import type { CallContext, Method, Methods } from './methods/method-types.ts';
import { deleteRangeRequest } from './requests.ts';
import { ConnectionWatches, type NotificationSink } from './watches.ts';

export class JsonApi {
  readonly service: Service;
  readonly unread: SendBudget;
  readonly #methods: Methods;

  constructor(service: Service, unread = new SendBudget(Number.POSITIVE_INFINITY)) {
    this.service = service;
    this.unread = unread;
    const own = clientMethods(service);
    const methods = {
      ...own,
      ...deriveMethods(service),
      ...kvMethods(service),
      ...leaseMethods(service),
      ...maintenanceMethods(service),
      ...authMethods(service),
    };
    const all = service.forward === undefined ? methods : withForwarding(methods, service.forward);
    this.#methods = {
      ...withAudit(all, service),
      ...own,
      'kv.put': withTurns(all['kv.put']),
      'kv.deleteRange': withHandoff(all['kv.deleteRange'], service),
    };
  }

  /** Runs a method with parsed params. @throws RequestError (rejects) */
  async call<Name extends UnaryMethodName>(
    name: Name,
    params: ParamsOf<Name>,
    context: CallContext,
  ): Promise<ResultOf<Name>> {
    const { requests } = this.service;
    const sinceMs = requests.now();
    context.caller.connection?.requested(name, params, true);
    const origin = { caller: context.caller, request: params, decodeRange };
    try {
      const store = this.service.storeFor(name, context.caller);
      const result = await this.#methods[name](params, store, context);
      requests.succeeded(name, sinceMs, origin);
      return result;
    } catch (error) {
      requests.failed(name, sinceMs, error, origin);
      throw error;
    }
  }

  openWatches(outlet: NotificationSink): ConnectionWatches {
    return new ConnectionWatches(this.service, outlet);
  }

  heartbeat(): HeartbeatParams {
    const { frameBytesMax } = this.service;
    const status = this.service.status();
    const { clusterId, memberId, revision, leaderId, history, mayBeReplaced, epochsUntil } = status;
    return {
      clusterId,
      memberId,
      revision,
      // An unhealthy member also reports no leader, because clients and gateways before 1.5
      // recognize no other reason to fail over.
      hasLeader: leaderId !== undefined && status.unhealthy === undefined,
      unhealthy: status.unhealthy,
      historyId: history?.id || undefined,
      formerClusterIds: history?.formerClusterIds.length ? history.formerClusterIds : undefined,
      epochsUntil,
      mayBeReplaced: mayBeReplaced || undefined,
      // Clients of 2.0 reject a member without this.
      offersTurns: true,
      offersHandoff: this.service.handoffs === undefined ? undefined : true,
      frameBytesMax: frameBytesMax > limits.frameBytesMax ? frameBytesMax : undefined,
    };
  }
}

/**
 * Wraps `kv.put` to support the `turn` param, which asks when the new lock queue entry gets its
 * turn.
 */
export function withTurns(put: Method<'kv.put'>): Method<'kv.put'> {
  return (params, store, context) => {
    const { key, turn, handoff } = params;
    if (turn === undefined) return put(params, store, context);
    if (context.turns === undefined) {
      throw new RequestError('invalid_params', 'params.turn requires a WebSocket connection');
    }
    // Strip what is handled here, because a gateway may forward the params to a member.
    const plain = Object.assign(params, { turn: undefined, handoff: undefined });
    return context.turns.enter({ key, handoff }, turn, context.caller, () =>
      put(plain, store, context),
    );
  };
}

/** Wraps `kv.deleteRange` to announce a lock's release before proposing it [W-48]. */
function withHandoff(remove: Method<'kv.deleteRange'>, service: Service): Method<'kv.deleteRange'> {
  return (params, store, context) => {
    const { handoffAfter } = params;
    if (handoffAfter === undefined) return remove(params, store, context);
    const release = deleteRangeRequest(params);
    if (release.rangeEnd !== '')
      throw new RequestError('invalid_params', 'params.handoffAfter requires a single key');
    service.handoffs?.announce(release, handoffAfter, context.caller);
    return remove(Object.assign(params, { handoffAfter: undefined }), store, context);
  };
}

/**
 * Wraps each method so that a gateway can forward the call upstream. The method runs only if
 * `forward` declines.
 */
function withForwarding(methods: Methods, forward: Forward): Methods {
  const methodOf =
    <Name extends UnaryMethodName>(name: Name): Method<Name> =>
    (params, store, context) =>
      forward(name, params, context.caller, context) ?? methods[name](params, store, context);
  const names = Object.keys(methods) as UnaryMethodName[];
  return Object.fromEntries(names.map((name) => [name, methodOf(name)])) as Methods;
}
