import {
  isIdempotent,
  type MethodName,
  type ParamsOf,
  type ResultOf,
} from '../../protocol/index.ts';
import type { CallOptions } from '../calls/call.ts';
import { wireOf } from '../core/client-internals.ts';

type OperatorCall = <Name extends MethodName>(
  method: Name,
  params: ParamsOf<Name>,
  options: CallOptions,
) => Promise<ResultOf<Name>>;

/**
 * Returns a function that can call any method, unlike {@link Wire.requests}. Kept separate from the
 * client to reduce the size of its browser bundle.
 */
export function operatorCalls(client: object): OperatorCall {
  const { requests } = wireOf(client);
  return (method, params, options) => requests.call(method, params, options, !isIdempotent(method));
}
